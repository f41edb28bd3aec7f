package script

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/script/lua"
	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/ring"
)

// command is redis.call() and redis.pcall(): the one raises errors, the other
// returns them.
func command(c *lua.Call, raises bool) {
	r := running(c)
	args, why := words(c)
	var v lua.Value
	failed := true
	if why == "" {
		var reply resp.Reply
		if reply, why = r.carryOut(c, args); why == "" {
			failed = reply.IsError()
			v = r.fromReply(c.M, reply)
			if failed && (commands.IsLimitError(reply) || !r.full && isFullError(reply)) {
				r.refusal = v
			}
		}
	}
	if why != "" {
		v = errorTable(c.M, "ERR "+why)
	}
	if failed && len(args) > 0 {
		c.M.Set(v.(*lua.Table), countedField, true)
		r.callFailed(v.(*lua.Table))
	}
	if failed && raises {
		c.Throw(v)
	}
	c.Return(v)
}

func isFullError(reply resp.Reply) bool {
	return reply.Str == errs.OOM.Str || reply.Str == core.ErrDiskFull.Str
}

// words are a command's arguments. They are valid until the next call.
func words(c *lua.Call) (args []string, why string) {
	if len(c.Args) == 0 {
		return nil, textNoCommand
	}
	r := running(c)
	clear(r.args)
	args = slices.Grow(r.args[:0], len(c.Args))[:len(c.Args)]
	r.args = args
	for i, v := range c.Args {
		switch v := v.(type) {
		case string:
			args[i] = v
		case float64:
			args[i] = numberArg(c.M, v)
		default:
			return nil, textArguments
		}
	}
	return slices.Clip(args), ""
}

// numberArg writes a number so that none of it is lost, and whole ones without an
// exponent, which commands on integers would not take. A NaN is as Lua shows it.
func numberArg(m *lua.Machine, f float64) string {
	const most = 1 << 62
	if i := int64(f); -most <= f && f <= most && float64(i) == f {
		return strconv.FormatInt(i, 10)
	}
	if math.IsNaN(f) {
		return m.FormatNumber(f)
	}
	return resp.FormatDouble(f)
}

// look counts what it takes to look at a command, and to judge it by the rules of the
// program's user: each key may be compared with each pattern.
func (r *run) look(m *lua.Machine, args []string) {
	const bytesPerStep = 64
	if m.V2 {
		m.Spend(stepsPerCall + stepsPerArgument*len(args) + size(args)/copiedPerStep)
	} else {
		m.Step(stepsPerCallV1)
		m.Alloc(size(args))
	}
	if caller, restricted := r.tx.Caller().(commands.Caller); restricted {
		rules := 1 + strings.Count(caller.Rules(), " ")
		m.Step(rules * size(args) / bytesPerStep)
	}
}

// carryOut runs one command, or says why it may not be.
func (r *run) carryOut(c *lua.Call, args []string) (reply resp.Reply, why string) {
	r.look(c.M, args)
	spec, refusal := r.Table().ResolveAt(r.tx, args)
	switch {
	case spec == nil && isArity(refusal):
		return resp.Reply{}, textArity
	case spec == nil:
		return resp.Reply{}, textUnknown
	}
	reply, why = r.dispatch(c.M, spec, args)
	if r.tx.DeadlineCheck().WillRepeat() {
		c.M.Abort("the script must wait for expiry")
	}
	switch {
	case !r.observed:
		if why == "" {
			r.relay(args, reply.IsError())
		}
	case why != "" || reply.IsError() && isFullError(reply):
		r.Observer.Rejected(spec)
	default:
		r.Observer.ScriptCalled(r.tx.DB(), spec, args, reply.IsError())
	}
	return reply, why
}

// dispatch runs a known command if the program may use it.
func (r *run) dispatch(m *lua.Machine, spec *core.Spec, args []string) (reply resp.Reply, why string) {
	if r.forbidden(spec, args) {
		return resp.Reply{}, textNotAllowed
	}
	if why := r.denied(spec, args); why != "" {
		return resp.Reply{}, why
	}
	switch {
	case spec.Data == nil:
		return r.local(spec, args)
	case spec.Flags&core.Write != 0 && r.readOnly:
		return resp.Reply{}, textReadOnly
	case spec.Flags&core.Blocking != 0 && commands.HasBlock(args) && !atLeastV3(r.tx):
		return resp.Reply{}, args[0] + textBlock
	}
	if atLeastV3(r.tx) {
		r.checkKeys(m, spec, args)
	} else if why := r.foreign(spec, args); why != "" {
		return resp.Reply{}, why
	}
	r.noteUndeclared(spec, args)
	r.noteReads(spec, args)
	moves := r.Table().OnlyMoves(spec, args) && r.tx.FeatureVersion() >= features.V9
	// A full disk stops the node, so its last reserve also binds scripts that have begun to write.
	if (r.full || core.ShortageOf(r.tx)&core.DiskCritical != 0) && !moves && r.Table().Grows(spec, args) {
		return commands.FullError(r.tx), ""
	}
	if core.OutOfHeadroom(r.tx) && !moves && r.Table().Grows(spec, args) {
		r.refuse(m, errs.OOM) // which undoes the script
	}
	if r.Table().Overgrown(r.tx, spec, args) {
		return errs.OOM, ""
	}
	if spec.Flags&core.Write != 0 {
		r.full, r.wrote = false, true // it cannot be stopped half way
	}
	if !m.V2 {
		return r.meteredV1(m, spec, args), ""
	}
	reply = r.metered(m, spec, args)
	if moves && reply.IsError() && isFullError(reply) {
		r.refuse(m, reply)
	}
	return reply, ""
}

// maxRefund ends a script even if the store should take what it has added for older data.
const maxRefund = 100 * DefaultMaxSteps

// execute runs a data command and counts the work that it reports, unless that was a prepaid removal.
func (r *run) execute(m *lua.Machine, spec *core.Spec, args []string) resp.Reply {
	toil, removed := r.tx.Toil().Steps, r.tx.Account().Refunds.Removed
	r.inCommand = true
	reply, exceeded := r.account.call(r.tx, spec, args)
	switch r.inCommand = false; {
	case exceeded == budget.Steps:
		m.Spend(r.limits.Steps + 1)
	case exceeded == budget.Memory:
		r.refuse(m, errCallsMemory)
	case reply.IsError() && atLeastV3(r.tx):
		r.checkReply(m, reply)
	}
	if removed = r.tx.Account().Refunds.Removed - removed; removed > 0 {
		refund := min(removed*budget.RefundSteps, m.Used().Steps, maxRefund-r.refunded)
		r.refunded += refund
		m.Spend(-refund)
	} else {
		m.Step((r.tx.Toil().Steps - toil) / toilPerStep)
	}
	return reply
}

// forbidden tells whether a command is not for programs, or is FENCE around one.
func (r *run) forbidden(spec *core.Spec, args []string) bool {
	if inner := commands.Fenced(spec, args); inner != nil {
		if spec, _ = r.Table().ResolveAt(r.tx, inner); spec == nil {
			return false // FENCE says what is wrong with it
		}
	}
	return spec.Flags&core.NoScript != 0
}

// denied says why the program's user may not use a command, or "". It goes by the
// rules that came with the program, so it is the same on every node.
func (r *run) denied(spec *core.Spec, args []string) string {
	caller, restricted := r.tx.Caller().(commands.Caller)
	if !restricted {
		return ""
	}
	why, ok := caller.Judge(spec, args)
	if ok {
		return ""
	}
	caller.Refused(r.tx, why)
	code, text, _ := strings.Cut(why.Error(caller.Name()), " ")
	if code == "NOPERM" {
		text = "ACL failure in script: " + text
	}
	return text
}

func size(args []string) (n int) {
	for _, a := range args {
		n += len(a)
	}
	return n
}

// isArity tells the refusal of a wrong number of arguments from that of an
// unknown command.
func isArity(refusal resp.Reply) bool {
	return strings.HasPrefix(refusal.Str, "ERR wrong number of arguments")
}

// foreign says why a command is not for this group, or "". Where there is one
// group it never is.
func (r *run) foreign(spec *core.Spec, args []string) string {
	if r.group == 0 && r.servesAll(r.tx) {
		return ""
	}
	if spec.Flags&core.AllShards != 0 || spec.Name == "scan" {
		return textAllGroups
	}
	for i := range spec.Keys.In(args) {
		if !r.owns(ring.SlotOf(args[i])) {
			return textForeignKey
		}
	}
	for _, p := range commands.SortPatterns(spec, args) {
		if slot, one := ring.SlotOfPattern(p); !one || !r.owns(slot) {
			return textForeignKey
		}
	}
	return ""
}

// local carries out those commands on a connection that make sense to a
// program: what they answer, all nodes can know.
func (r *run) local(spec *core.Spec, args []string) (reply resp.Reply, why string) {
	switch spec.Name {
	case "ping":
		switch len(args) {
		case 1:
			return resp.Simple("PONG"), ""
		case 2:
			return resp.Bulk(args[1]), ""
		}
		return resp.Error("ERR wrong number of arguments for 'ping' command"), ""
	case "echo":
		return resp.Bulk(args[1]), ""
	case "time":
		const milli = 1000
		now := r.tx.Now()
		return resp.Array(resp.Bulk(strconv.FormatInt(now/milli, 10)), resp.Bulk(strconv.FormatInt(now%milli*milli, 10))), ""
	case "select":
		return r.choose(args[1]), ""
	case "info":
		if atLeastV2(r.tx) {
			return r.info(args[1:]), ""
		}
	case "wait":
		if atLeastV2(r.tx) {
			return wait(args), ""
		}
	}
	return resp.Reply{}, textNotAllowed
}

// choose is SELECT: for the rest of the program, not for its client.
func (r *run) choose(arg string) resp.Reply {
	db, err := strconv.Atoi(arg)
	switch {
	case err != nil:
		return resputil.ErrNotInteger
	case db < 0 || db >= commands.Databases:
		return resp.Error("ERR DB index is out of range")
	}
	r.tx = r.tx.On(db)
	return resp.OK
}

// keysAndValues is what a map is made of.
func keysAndValues(elems []resp.Reply) func(yield func(k, v resp.Reply) bool) {
	return func(yield func(k, v resp.Reply) bool) {
		for pair := range slices.Chunk(elems, 2) {
			if !yield(pair[0], pair[1]) {
				return
			}
		}
	}
}
