package session

import (
	"slices"
	"sync/atomic"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/txn"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/resp"
)

// mayCross reports whether the connection's commands may be atomic over several groups. A client that
// sees Redis Cluster gets its CROSSSLOT instead. A restarted node first waits to learn the feature
// version. If it cannot, the command is routed across groups, where it fails as without a leader.
func (c *connection) mayCross() bool {
	t := c.node.Transactions
	return !c.isStrict() && (t.Enabled() || t.Confirm() != nil || t.Enabled())
}

// isKnownToCross is mayCross for commands that can run in single groups, and so must not wait.
func (c *connection) isKnownToCross() bool { return !c.isStrict() && c.node.Transactions.Enabled() }

// isStrict reports whether the client sees Redis Cluster.
func (c *connection) isStrict() bool { return c.redirects() || c.client.Scope() != nil }

// crossing is a step that is a transaction across groups. It runs when its reply is due, and no later
// step runs before it.
type crossing struct {
	run *run
	call
	queue []txn.Command // of EXEC
}

// cross makes a step run a command as its group would take it.
func (r *run) cross(st *step, spec *commands.Spec, args []string) {
	st.many, r.crosses = &crossing{r, r.call(spec, args), st.tx.Queue}, true
}

func (c *crossing) Gather() resp.Reply {
	result := c.run.across(c.call)
	if result.Err != nil {
		return c.run.exec.node.failures().Reply(result.Err, c.writes())
	}
	c.run.stats.ErrorsInside(c.queue, result.Reply.Elems)
	return result.Reply
}

// across runs a call as a transaction across groups. Its scripts are held back and killed as in one group.
func (r *run) across(c call) fanout.Result {
	x := r.exec
	if c.script == 0 {
		return x.across(c, crossgroup.Request{})
	}
	later, last := r.scriptsAfter(c.number)
	request := x.node.Runaways.Begin(&x.runaway, 1+later, last)
	defer request.End()
	if x.isHeld(c) {
		if refusal := x.awaitScriptTurn(x.requestContext(), request, c); refusal != "" {
			return fanout.Result{Reply: resp.Error(refusal)}
		}
	}
	result := x.across(c, crossgroup.Request{})
	if result.Err == nil {
		c.reportScript(request, result.Reply)
	}
	return result
}

func (c call) reportScript(request *runaway.Request, reply resp.Reply) {
	if commands.ExceededScriptLimit(reply) {
		request.Failed(c.scriptName())
	} else {
		request.Succeeded(c.scriptName())
	}
}

// scriptsAfter counts the steps with scripts that follow a command, and returns the number of the run's last command.
func (r *run) scriptsAfter(number uint64) (scripts int, last uint64) {
	last = number
	for i := len(r.steps) - 1; i >= 0 && r.steps[i].number > number; i-- {
		st := &r.steps[i]
		last = max(last, st.number)
		if c, crosses := st.many.(*crossing); crosses {
			scripts += min(c.script, 1)
		} else if st.isSingle() {
			scripts += min(r.shares[st.Share].calls[st.Call].script, 1)
		}
	}
	return scripts, last
}

// across runs a call as a transaction across groups, with the options of request.
func (x *executor) across(c call, request crossgroup.Request) fanout.Result {
	if !x.node.Transactions.Enabled() { // see mayCross
		return fanout.Result{Err: x.node.Unavailable}
	}
	ctx, groups := x.requestContext(), x.declaredGroups(c)
	if groups == 0 {
		groups = 1 << x.router.Available(x.router.Active)
	}
	home := routing.Lowest(groups)
	g, calls := x.router.Cluster.Group(home), []call{c}
	if c.writes() {
		x.throttle(calls)
		x.refuseGrowth(&calls[0], groups)
	}
	if err := x.confirmRules(ctx, x.client.Judge(), home, calls); err != nil {
		return fanout.Result{Err: err}
	}
	if err := x.provideScripts(g, &share{group: home, scripts: c.script}, calls); err != nil {
		return fanout.Result{Err: err}
	}
	x.reads.Announce()
	request.Call, request.Home = commands.Call{DB: x.state.DB, Args: x.withMetadata(g, home, calls)[0].args}, home
	request.ClosedLoop = x.loop.on()
	if tracker := x.reads.Scripts(); tracker != nil {
		request.ScriptReads = tracker.ScriptRead
	}
	if x.mayPublish(c) {
		request.Events, request.Messages = x.node.PubSub.EventsEnabled(), x.beginMessages
	}
	result, err := x.node.Transactions.Run(ctx, request)
	if err == nil {
		x.afterCrossing(c.writes(), result.Groups)
	}
	return fanout.Result{Reply: result.Reply, Err: err}
}

// refuseGrowth replaces a call that may add data if any of its groups is full. Admission has checked
// only the first. The refusal is a call too, because of ONCE.
func (x *executor) refuseGrowth(c *call, groups commands.GroupSet) {
	for ; groups != 0; groups &= groups - 1 {
		if text := x.node.growthRefusal(routing.Lowest(groups)); text != "" && x.grows(*c) {
			c.spec, c.args = refusalCommand(x.node.Table, text)
			c.script = 0
			return
		}
	}
}

// afterCrossing waits for what precedes the reply to any command: invalidations and messages.
func (x *executor) afterCrossing(writes bool, groups commands.GroupSet) {
	if writes {
		x.backend.acknowledged.Add(1)
	}
	for ; groups != 0 && (writes || x.state.Told()); groups &= groups - 1 {
		g := x.router.Cluster.Group(routing.Lowest(groups))
		x.backend.awaitPushes(x.requestContext(), g, x.state.Told(), fullPushWait)
		if e := g.Engine(); e != nil && x.state.Tracking.On {
			e.Settle()
		}
	}
	x.reads.AwaitMoves()
}

// declaredGroups returns the groups of the keys that a command or transaction names.
func (x *executor) declaredGroups(c call) (groups commands.GroupSet) {
	for _, r := range commands.Requests(0, c.args) {
		if spec, _ := x.node.Table.Resolve(r.Command); spec != nil {
			for i := range spec.Keys.In(r.Command) {
				groups |= 1 << x.router.GroupOfKey(r.Command[i])
			}
		}
	}
	return groups
}

// iterates reports whether a command visits one group after another, and so cannot be part of a
// transaction across groups.
func iterates(spec *commands.Spec) bool { return spec.Is(trait.Scan | trait.Listing) }

// retry is the state of a request whose commands a group has refused.
type retry struct {
	routing.MoveWait
	held  []string // the commands.HoldNames that it has met in group
	group int
	place atomic.Pointer[crossgroup.Place] // keeps transactions off them until the next attempt
}

// await prepares another attempt after a refusal. leave must follow that attempt.
func (w *retry) await(x *executor, group int, refusal resp.Reply) error {
	if _, spans := commands.SpansFailure(refusal); spans {
		return nil
	}
	name, held := commands.HeldName(refusal)
	if !held {
		return x.router.AwaitMove(&w.MoveWait)
	}
	if group != w.group {
		w.held, w.group = nil, group
	}
	if !slices.Contains(w.held, name) {
		w.held = append(w.held, name)
	}
	ctx, cancel := x.router.Until(&w.MoveWait)
	defer cancel()
	place, err := x.node.Transactions.Await(ctx, w.Deadline.Add(-x.router.Timeout), 1<<group, w.held...)
	if err == nil {
		place.LeaveSoon()
		w.place.Store(&place)
	}
	return err
}

func (w *retry) leave() {
	if place := w.place.Swap(nil); place != nil {
		place.Leave()
	}
}
