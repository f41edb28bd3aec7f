package session

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
)

// op is a command in a queue.
type op struct {
	// As it was admitted.
	number   uint64
	spec     *core.Spec // nil if it was refused or queued; the log command for EXEC
	args     []string
	db       int
	rules    core.Judge       // that have allowed it
	once     *onceRequest     // may be nil
	tx       *txn.Transaction // of EXEC
	leased   bool             // its leases are confirmed
	slow     bool             // a read that must not go through the log
	enclosed bool             // a read that goes through the log unless it is slow; see enclosed.go
	early    bool             // see early.go
	renewal  renewalKind
	extras   *extras // may be nil

	// Where it runs. Both change with the layout.
	route  route
	groups core.GroupSet // of its declared keys
	call   call

	// How far it has come. Only its queue changes these.
	answered bool
	err      error // of its groups; it replaces the result
	stop     *stop // of the last attempt; may be nil

	result
}

// extras is what only some ops have.
type extras struct {
	derived      bool               // its call is a part or an attempt of the command, and is never encoded again
	acknowledges bool               // see isAcknowledgement
	spans        bool               // a group has found that its script needs other groups
	blocked      *blocked           // set if it may wait for data
	options      crossgroup.Request // for a run across groups
	// finish, if set, makes the reply to the client of the result.
	finish func(resp.Reply, error) resp.Reply
}

// route says which runners can answer an op.
type route uint8

const (
	inGroup      route = iota // one group
	acrossGroups              // several, atomically
	scattered                 // several, each for its own part
)

// call is an op as a group takes it, before the metadata of a proposal is added.
type call struct {
	spec   *core.Spec
	args   []string
	script int // core.ScriptPosition
	size   int
}

func newCall(spec *core.Spec, args []string) call {
	return call{spec, args, core.ScriptPosition(spec, args), size(args)}
}

// result is the reply to an op. It is valid once the op is answered.
type result struct {
	wire    []byte // the reply from a log, or else nil
	view    resp.Reply
	held    int    // bytes of the node's reply memory, until the reply is written
	renewed uint32 // successfulRenewals, once the reply has been written
}

func (o *op) answer(reply resp.Reply) { o.answered, o.view = true, reply }
func (o *op) fail(err error)          { o.answered, o.err = true, err }

// reply returns the reply of an op that has not failed.
func (o *op) reply() resp.Reply {
	if o.wire == nil {
		return o.view
	}
	return parseLogReply(o.wire)
}

// extra returns the extras for reading.
func (o *op) extra() *extras {
	if o.extras == nil {
		return &noExtras
	}
	return o.extras
}

// lastStop returns the stop for reading.
func (o *op) lastStop() *stop {
	if o.stop == nil {
		return &noStop
	}
	return o.stop
}

var (
	noExtras extras
	noStop   stop
)

func (o *op) group() int   { return routing.Lowest(o.groups) }
func (o *op) writes() bool { return o.call.spec.Flags&core.Write != 0 }

// part returns an op that runs a part or an attempt of this one's command.
func (o *op) part() op {
	return op{number: o.number, spec: o.spec, args: o.args, db: o.db, rules: o.rules, once: o.once}
}

// counted reports whether the op appears in statistics. EXEC counts itself and its commands.
func (o *op) counted() bool { return o.spec != nil && o.spec.Flags&core.Internal == 0 }

// queued returns the commands of EXEC, or nil.
func (o *op) queued() []txn.Command {
	if o.tx == nil {
		return nil
	}
	return o.tx.Queue
}

// any reports whether f holds for the command, or for one of its transaction that may run.
func (o *op) any(f func(*core.Spec, []string) bool) bool {
	if o.tx == nil {
		return f(o.spec, o.args)
	}
	return slices.ContainsFunc(o.tx.Queue, func(q txn.Command) bool { return q.Denied == "" && f(q.Spec, q.Args) })
}

// scriptName is the text, digest or function of a call's script. A transaction's scripts share
// their limit, so they are named together, and one that others use too is not blamed.
func (c *call) scriptName() string {
	if c.spec.Is(trait.Script) {
		return c.args[c.script]
	}
	var names []string
	for rest, next := c.args, c.script; next > 0; next = core.ScriptPosition(c.spec, rest) {
		rest = rest[next:]
		names = append(names, rest[0])
	}
	return strings.Join(names, "\n")
}

func hasKeys(spec *core.Spec, args []string) bool {
	for range spec.Keys.In(args) {
		return true
	}
	return false
}

func countKeys(spec *core.Spec, args []string) (n int) {
	for range spec.Keys.In(args) {
		n++
	}
	return n
}

func parseLogReply(wire []byte) resp.Reply {
	reply, _, err := resp.ParseDeep(wire)
	if err != nil {
		panic("session: a reply of the log does not parse: " + err.Error())
	}
	return reply
}
