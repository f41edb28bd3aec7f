package session

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/shard"
	"coordd/internal/renewal"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// minWindow is how many ops a proposal may have after apply has stopped the last one early.
const minWindow = 16

const overtaken = "TRYAGAIN the slot moved while the pipeline was running; this command was not run"

// propose commits a segment in its group. It keeps waiting if the client disconnects.
func (x *executor) propose(s *segment) {
	g := x.router.Cluster.Group(s.group)
	cmds := x.encodeProposal(g, s)
	future := x.backend.log(s.group).Submit(s.ctx, cmds, s.options(x.loop.on()))
	x.turn.ProposalQueued()
	replies, err := future.Wait()
	x.accept(s, replies, err)
}

// mayImitateRefusal reports whether a reply that looks like a refusal would be a script's own.
func (x *executor) mayImitateRefusal(s *segment) bool {
	return x.router.IsV1(s.group) && slices.ContainsFunc(s.ops, x.runsOthers)
}

// encodeProposal returns a segment as the log takes it: one batch, or else a command for each op. That is
// below feature version 3, and for early renewals, which apply must not defer.
func (x *executor) encodeProposal(g shard.Group, s *segment) [][]byte {
	s.v1, s.batch = x.mayImitateRefusal(s), x.node.Replication.Batches() && !s.early
	s.logged = x.withMetadata(s.logged[:0], s.group, s.ops)
	for i := 0; s.early && i < len(s.logged); i++ {
		s.logged[i] = append([]string{renewal.Command}, s.logged[i]...)
	}
	if !s.batch {
		return x.encodeWithOrigin(g, s.logged)
	}
	header := commands.BatchHeader{Class: s.class(), Deferrals: s.ops[0].last().deferrals, Budget: x.node.Memory.Budget()}
	if first := slices.IndexFunc(s.ops, x.mayPublish); first >= 0 {
		s.logged[first], header.WantsIndex = x.messages.Tag(s.group, s.logged[first]), true
	}
	if s.scripts {
		if header.Origin = x.origin(g); strings.HasPrefix(header.Origin, shard.RelayPrefix) { // that takes a wrapper
			header.Origin = ""
			return [][]byte{bytes.Join(slices.Insert(x.encodeWithOrigin(g, s.logged), 0, header.Append(nil)), nil)}
		}
	}
	room := commands.MaxBatchHeader + len(header.Origin) + s.bytes
	for i, args := range s.logged {
		if call := &s.ops[i].call; len(args) != len(call.args) {
			room += size(args) - call.size
		}
	}
	batch := header.Append(make([]byte, 0, room))
	for _, args := range s.logged {
		batch = commands.EncodeCommand(batch, x.state.DB, args)
	}
	return [][]byte{batch}
}

// logCommands is how many commands encodeProposal has made of the segment.
func (s *segment) logCommands() int {
	if s.batch {
		return 1
	}
	return len(s.ops)
}

// accept takes the log's answer to a segment. It does not block. Only a refusal proves that a write was
// not applied, so nothing else is ever sent again.
func (x *executor) accept(s *segment, replies [][]byte, err error) {
	if err != nil {
		for _, o := range s.ops {
			o.fail(err)
		}
		return
	}
	if len(replies) != s.logCommands() {
		panic(fmt.Sprintf("session: %d replies of the log to %d commands", len(replies), s.logCommands()))
	}
	if s.batch {
		replies = x.acceptBatch(s, replies[0])
	}
	refused := false
	for i, wire := range replies {
		const counts = commands.MultiShard | commands.AggSum
		switch o := s.ops[i]; {
		case wire[0] == '-' && !s.v1 && commands.IsWrongGroupWire(wire):
			o.refuse(parseLogReply(wire))
		case s.early && renewal.IsCommitted(wire) && x.router.Cluster.Map() != x.router.Map: // its slot may have moved
			o.refuse(commands.WrongGroup())
		case s.early && bytes.HasPrefix(wire, []byte("-ERR unknown command")): // asking for the group's version could stall
			o.early, o.stop = false, &stop{}
		case wire[0] == '-' && commands.IsUnconfirmedLeaseWire(wire) && commands.DecodeRequest(o.call.args).LeaseUser != nil:
			o.refuse(commands.WrongGroup()) // the layout had one group
		case resp.Kind(wire[0]) == resp.ArrayKind && o.call.spec.Flags&counts == counts && !s.queue.parts: // see commands.SlotsName
			o.extras = &extras{partial: new(parseLogReply(wire))}
			x.route(o)
		default:
			o.answered, o.wire = true, wire
			continue
		}
		refused = refused || i < len(replies)-1
	}
	if refused && !s.queue.parts {
		failOvertaken(s.ops[:len(replies)])
	}
}

// acceptBatch returns the replies in that to a batch, of which apply may have run only the first commands.
func (x *executor) acceptBatch(s *segment, reply []byte) [][]byte {
	var outcome commands.BatchOutcome
	outcome, s.wires = commands.CutBatchReplies(s.wires[:0], reply)
	ran, rest := s.ops[:len(s.wires)], s.ops[len(s.wires):]
	if index := commands.BatchIndex(reply); index != 0 && slices.ContainsFunc(ran, x.mayPublish) {
		x.messages.Applied(s.group, index)
	}
	s.grew = outcome&commands.GrewData != 0
	if len(ran) > 0 {
		x.hold(ran[len(ran)-1], len(reply))
	}
	switch {
	case len(rest) == 0:
	case outcome&commands.StoppedAtRead != 0:
		for i := 0; i < len(rest) && !rest[i].writes(); i++ {
			rest[i].slow = true
		}
	case len(ran) > 0:
		rest[0].stop = &stop{window: max(minWindow, 2*len(ran))}
	default:
		rest[0].stop = &stop{waits: true, deferrals: rest[0].last().deferrals + 1, window: rest[0].last().window}
	}
	return s.wires
}

// failOvertaken fails each refused op after which its group ran another on one of the same slots, since a
// retry would reverse their order. A batch ends at most refusals, but single log commands do not.
func failOvertaken(ops []*op) {
	var ran slots.Set // by later ops
	for _, o := range slices.Backward(ops) {
		switch used := o.slots(); {
		case o.answered:
			ran = ran.Union(used)
		case o.has().partial != nil:
			covered, _ := fanout.Unwrap(*o.extras.partial)
			ran = ran.Union(used.Intersect(covered))
		case used.Intersect(ran).Len() == 0:
		case used.Len() > 1 && o.once == nil:
			o.answer(resp.Error(crossSlot))
		default:
			o.answer(resp.Error(overtaken))
		}
	}
}

// slots returns the slots of the keys that an op names.
func (o *op) slots() (used slots.Set) {
	for i := 0; o.tx != nil && i < len(o.tx.Watched); i++ {
		used.Add(ring.SlotOf(o.tx.Watched[i].Key))
	}
	o.any(func(spec *commands.Spec, args []string) bool {
		for i := range spec.Keys.In(args) {
			used.Add(ring.SlotOf(args[i]))
		}
		return false
	})
	return used
}
