// Package fanout answers the commands that need several groups.
//
// A command is either sent to its groups in parallel, split by key (MGET, DEL) or by slot (DBSIZE,
// FLUSHALL), or it reads one group after another (SCAN and the listings).
// During a slot migration a group refuses some of its part. A split command then sends only the
// rest again, so it runs exactly once for each key or slot.
package fanout

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/routing"
	"coordd/internal/slots"
	"coordd/resp"
)

// Sender runs the parts of one command.
type Sender interface {
	// Send runs the calls of each group in order, and the groups in parallel.
	Send(calls ...Call) []Result
	// Await waits until a part that a group has refused may be sent again. The layout may change.
	Await(group int, refusal resp.Reply) error
	// AsUser adds the user's ACL rules to a read.
	AsUser(spec *core.Spec, args []string) (*core.Spec, []string)
}

// Call is one group's part.
type Call struct {
	Group int
	Spec  *core.Spec
	Args  []string
}

// Result is the outcome of a Call. The reply may be a refusal.
type Result struct {
	Reply resp.Reply
	Err   error
}

// Planner runs the multi-group commands of one connection.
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
	Sender
	spec *core.Spec
	args []string
}

// Covers reports whether a command is for Run although it is not routed by keys.
func (p *Planner) Covers(spec *core.Spec) bool {
	const wideWrite = core.AllShards | core.Write
	return spec.Flags&wideWrite == wideWrite || p.Groups > 1 && isWide(spec)
}

func isWide(spec *core.Spec) bool {
	return spec.Flags&core.AllShards != 0 || spec.Is(trait.Scan|trait.Listing|trait.RandomKey)
}

// Run answers such a command, or else splits it by its keys.
func (p *Planner) Run(s Sender, spec *core.Spec, args []string) resp.Reply {
	switch c := (command{p, s, spec, args}); {
	case !isWide(spec):
		return c.byKey()
	case spec.Is(trait.Listing):
		return c.list()
	case spec.Is(trait.Scan):
		return c.scan()
	case spec.Is(trait.RandomKey):
		return c.randomKey()
	default:
		return c.mergeSlots(c.bySlot())
	}
}

// ReadKey runs "spec key" in the group that owns the key, wherever it moves.
func (p *Planner) ReadKey(s Sender, spec *core.Spec, key string) resp.Reply {
	for c := (command{Planner: p, Sender: s}); ; {
		reply := c.read(p.GroupOfKey(key), spec, []string{spec.Name, key})
		if !commands.IsWrongGroup(reply) {
			return reply
		}
		if err := s.Await(p.GroupOfKey(key), reply); err != nil {
			return p.Failures.Reply(err, false)
		}
	}
}

func (c command) read(group int, spec *core.Spec, args []string) resp.Reply {
	result := c.Send(Call{group, spec, args})[0]
	if result.Err != nil {
		return c.Failures.Reply(result.Err, false)
	}
	return result.Reply
}

// readSlots runs a read of the whole keyspace in a group. It also returns which of the group's
// slots were covered. The reply may cover others too.
func (c command) readSlots(group int) (slots.Set, resp.Reply) {
	if c.Epoch == 0 { // cheaper, and refused once the group takes part in a move
		if reply := c.read(group, c.spec, c.args); !commands.IsWrongGroup(reply) {
			return c.Owned[group], reply
		}
	}
	spec, args := c.onSlots(c.Texts[group])
	return unwrap(c.read(group, spec, args))
}

// onSlots limits the command to a set of slots.
func (c command) onSlots(set string) (*core.Spec, []string) {
	args := commands.Request{Slots: set, View: c.spec.Flags&core.Write == 0, Command: c.args}.Encode()
	return c.Table.Lookup(args[0]), args
}

// unwrap splits the reply to a command on some slots into those that it covers and its own reply.
func unwrap(wrapped resp.Reply) (covered slots.Set, reply resp.Reply) {
	covered, reply, ok := commands.Covered(wrapped)
	if !ok && !commands.IsWrongGroup(reply) { // another error, which is final
		covered = allSlots
	}
	return covered, reply
}
