// Package fanout answers the commands that need several groups.
//
// A command is either sent to its groups in parallel, split by key (MGET, DEL) or by slot (DBSIZE,
// FLUSHALL), or it reads one group after another when its reply is due (SCAN and the listings).
// During a slot migration a group refuses some of its part. A split command then sends only the
// rest again, so it runs exactly once for each key or slot.
package fanout

import (
	"coordd/commands"
	"coordd/commands/session/internal/failure"
	"coordd/commands/session/internal/routing"
	"coordd/commands/trait"
	"coordd/internal/slots"
	"coordd/resp"
)

// Run is the batch of commands that a session is about to execute.
type Run interface {
	// Add queues a call for the current round.
	Add(group int, spec *commands.Spec, args []string) Ref
	// Result returns the outcome of a call whose round has been executed.
	Result(Ref) Result
	// Read executes a read at once. The run must not have writes.
	Read(group int, spec *commands.Spec, args []string) resp.Reply
	// NextRound must follow a change of the layout.
	NextRound()
}

// Ref locates a call in a Run. The calls of one group in one round have the same Share.
type Ref struct{ Share, Call int }

// Result is the outcome of a call.
type Result struct {
	Reply   resp.Reply
	Err     error
	Refused bool // the group did not run it, or not all of it
	Partial bool // it ran on some keys, and Reply is for Unwrap
}

// Gatherer builds the reply to a command after its calls have been executed.
type Gatherer interface{ Gather() resp.Reply }

// Rerouter is a Gatherer whose calls can be refused.
type Rerouter interface {
	Gatherer
	// Collect takes the results of a round and reports whether work is left.
	Collect() (unfinished bool)
	// Reroute adds that work to the next round.
	Reroute()
}

// GatherFunc is a Gatherer that has no calls in the run.
type GatherFunc func() resp.Reply

// Gather implements Gatherer.
func (f GatherFunc) Gather() resp.Reply { return f() }

// Planner starts the multi-group commands of one connection.
type Planner struct {
	*routing.Router
	Table     *commands.Table
	Failures  failure.Classifier
	Scans     *ScanScopes // of the node
	ScanEpoch uint64      // of the slot map when the connection opened or last began a SCAN
}

// command is a command in progress.
type command struct {
	*Planner
	run  Run
	spec *commands.Spec
	args []string
}

// Start begins a command that is not routed by its keys, or returns nil if one group can answer it.
func (p *Planner) Start(run Run, spec *commands.Spec, args []string) Gatherer {
	c, wide := command{p, run, spec, args}, spec.Flags&commands.AllShards != 0
	switch {
	case wide && spec.Flags&commands.Write != 0:
		return c.everywhere()
	case p.Groups == 1:
	case spec.Is(trait.Scan):
		return c.scan()
	case spec.Is(trait.RandomKey):
		return &randomKey{c.everywhere(), command{p, run, p.Table.Lookup("dbsize"), []string{"dbsize"}}.everywhere()}
	case wide:
		return c.everywhere()
	}
	return nil
}

// ReadKey runs "spec key" in the group that owns the key, wherever it moves.
func (p *Planner) ReadKey(run Run, spec *commands.Spec, key string) resp.Reply {
	for wait := (routing.MoveWait{}); ; run.NextRound() {
		if reply := run.Read(p.GroupOfKey(key), spec, []string{spec.Name, key}); !commands.IsWrongGroup(reply) {
			return reply
		}
		if err := p.AwaitMove(&wait); err != nil {
			return p.Failures.Reply(err, false)
		}
	}
}

// readSlots runs a read of the whole keyspace in a group. It also returns which of the group's
// slots were covered. The reply may cover others too.
func (c command) readSlots(group int) (slots.Set, resp.Reply) {
	if c.Epoch == 0 { // cheaper, and refused once the group takes part in a move
		if reply := c.run.Read(group, c.spec, c.args); !commands.IsWrongGroup(reply) {
			return c.Owned[group], reply
		}
	}
	spec, args := c.onSlots(c.Texts[group])
	return Unwrap(c.run.Read(group, spec, args))
}

// onSlots limits the command to a set of slots.
func (c command) onSlots(set string) (*commands.Spec, []string) {
	args := commands.Request{Slots: set, View: c.spec.Flags&commands.Write == 0, Command: c.args}.Encode()
	return c.Table.Lookup(args[0]), args
}

// Unwrap splits the reply to a command on some slots into those that it covers and its own reply.
func Unwrap(wrapped resp.Reply) (covered slots.Set, reply resp.Reply) {
	covered, reply, ok := commands.Covered(wrapped)
	if !ok && !commands.IsWrongGroup(reply) { // another error, which is final
		covered = allSlots
	}
	return covered, reply
}
