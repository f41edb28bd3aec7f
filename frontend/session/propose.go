package session

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/logcmd"
	"coordd/internal/renewal"
	"coordd/internal/slots"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
)

// minWindow is how many ops a proposal may have after apply has stopped the last one early.
const minWindow = 16

const overtaken = "TRYAGAIN the slot moved while the pipeline was running; this command was not run"

// propose commits a segment in its group. It keeps waiting if the client disconnects.
func (x *executor) propose(s *segment) outcome {
	g := x.router.Cluster.Group(s.group)
	cmds := x.encodeProposal(g, s)
	future := submitOrHold(s.ctx, g, cmds, s.options(x.loop.on()), s.noOps)
	x.turn.ProposalQueued()
	if held, ok := future.(*submit.Held); ok && x.backend.noOps.answer(x.backend.noOps.context(x.loop.on()), held, s) {
		return outcome{answered: len(s.ops)}
	}
	replies, err := future.Wait()
	return x.accept(s, replies, err)
}

// submitOrHold queues commands for a group. Those that are expected to change nothing are only held.
func submitOrHold(ctx context.Context, g shard.Group, cmds [][]byte, options submit.Options, noOps bool) submit.Future {
	if noOps {
		return g.Hold(ctx, cmds, options)
	}
	return g.Submit(ctx, cmds, options)
}

// encodeProposal returns a segment as the log takes it: one batch, or a command for each early renewal, which
// apply must not defer.
func (x *executor) encodeProposal(g shard.Group, s *segment) [][]byte {
	s.logged = x.withMetadata(s.logged[:0], s.group, s.ops)
	if s.early {
		for i := range s.logged {
			s.logged[i] = append([]string{logcmd.Renew}, s.logged[i]...)
		}
		return x.encodeWithOrigin(g, s.ops, s.logged)
	}
	header := core.BatchHeader{Class: s.class(), Deferrals: s.ops[0].lastStop().deferrals, Budget: x.node.Memory.Budget()}
	if first := slices.IndexFunc(s.ops, x.mayPublish); first >= 0 {
		s.logged[first], header.WantsIndex = x.messages.Tag(s.group, s.logged[first]), true
	}
	if s.scripts {
		if header.Origin = x.origin(g); strings.HasPrefix(header.Origin, shard.RelayPrefix) { // that takes a wrapper
			header.Origin = ""
			return [][]byte{bytes.Join(slices.Insert(x.encodeWithOrigin(g, s.ops, s.logged), 0, header.Append(nil)), nil)}
		}
	}
	room := core.MaxBatchHeader + len(header.Origin) + s.bytes
	for i, args := range s.logged {
		if call := &s.ops[i].call; len(args) != len(call.args) {
			room += size(args) - call.size
		}
	}
	batch := header.Append(make([]byte, 0, room))
	for i, args := range s.logged {
		batch = core.EncodeCommand(batch, s.ops[i].db, args)
	}
	return [][]byte{batch}
}

// logCommands is how many commands encodeProposal has made of the segment.
func (s *segment) logCommands() int {
	if s.early {
		return len(s.ops)
	}
	return 1
}

// accept takes the log's answer to a segment. It does not block. Only a refusal proves that a write was
// not applied, so nothing else is ever sent again.
func (x *executor) accept(s *segment, replies [][]byte, err error) (result outcome) {
	if err != nil {
		return stopAll(len(s.ops), failedWith(err))
	}
	if len(replies) != s.logCommands() {
		panic(fmt.Sprintf("session: %d replies of the log to %d commands", len(replies), s.logCommands()))
	}
	var batch core.BatchOutcome
	if !s.early {
		batch, replies = x.cutBatch(s, replies[0])
	}
	result.answered, result.grew = len(replies), batch&core.GrewData != 0
	for i, wire := range replies {
		if why := x.stopOf(s, s.ops[i], wire); why != nil {
			result.stops = append(result.stops, stopped{i, i + 1, why})
		} else {
			s.ops[i].wire = wire
		}
	}
	if result.succeeded() < len(replies)-1 && !s.queue.parts {
		denyOvertaken(s.ops[:len(replies)], result.stops)
	}
	if len(replies) < len(s.ops) {
		result.stops = append(result.stops, restOfBatch(s.ops, len(replies), batch))
	}
	return result
}

// stopOf returns nil if a reply of the log is the op's result.
func (x *executor) stopOf(s *segment, o *op, wire []byte) *stop {
	switch {
	case s.early && renewal.IsCommitted(wire) && x.router.Cluster.Map() != x.router.Map: // its slot may have moved
		return refusedBy(commands.WrongGroup())
	case resp.Kind(wire[0]) != resp.ErrorKind:
	case commands.IsWrongGroupWire(wire):
		return refusedBy(parseLogReply(wire))
	case commands.IsUnconfirmedLeaseWire(wire) && commands.DecodeRequest(o.call.args).LeaseUser != nil:
		return refusedBy(commands.WrongGroup()) // the layout had one group
	}
	return nil
}

// cutBatch returns the replies in that to a batch, of which apply may have run only the first commands.
func (x *executor) cutBatch(s *segment, reply []byte) (batch core.BatchOutcome, replies [][]byte) {
	batch, s.wires = core.CutBatchReplies(s.wires[:0], reply)
	ran := s.ops[:len(s.wires)]
	if index := core.BatchIndex(reply); index != 0 && slices.ContainsFunc(ran, x.mayPublish) {
		x.messages.Applied(s.group, index)
	}
	if len(ran) > 0 {
		x.hold(ran[len(ran)-1], len(reply))
	}
	return batch, s.wires
}

// restOfBatch says why apply has run only some of the ops.
func restOfBatch(ops []*op, ran int, batch core.BatchOutcome) stopped {
	switch {
	case batch&core.StoppedAtRead != 0:
		end := ran
		for end < len(ops) && !ops[end].writes() {
			end++
		}
		return stopped{ran, end, &stop{reason: tooSlow}}
	case ran > 0:
		return stopped{ran, ran + 1, &stop{reason: yielded, window: max(minWindow, 2*ran)}}
	}
	last := ops[0].lastStop()
	return stopped{0, 1, &stop{reason: deferred, deferrals: last.deferrals + 1, window: last.window}}
}

// denyOvertaken replaces the stop of each op after which its group ran another on one of the same slots, since a
// retry would reverse their order. A batch ends at most refusals, but early renewals do not.
func denyOvertaken(ops []*op, stops []stopped) {
	var ran slots.Set // by later ops
	end := len(ops)
	for i, s := range slices.Backward(stops) {
		for _, later := range ops[s.to:end] {
			ran = ran.Union(later.slots())
		}
		end = s.from
		o := ops[s.from]
		switch used := o.slots(); {
		case used.Intersect(ran).Len() == 0:
		case used.Len() > 1 && o.once == nil:
			stops[i].stop = deniedWith(crossSlot)
		default:
			stops[i].stop = deniedWith(overtaken)
		}
	}
}

// slots returns the slots of the keys that an op names.
func (o *op) slots() (used slots.Set) {
	for i := 0; o.tx != nil && i < len(o.tx.Watched); i++ {
		used.Add(ring.SlotOf(o.tx.Watched[i].Key))
	}
	o.any(func(spec *core.Spec, args []string) bool {
		for i := range spec.Keys.In(args) {
			used.Add(ring.SlotOf(args[i]))
		}
		return false
	})
	return used
}
