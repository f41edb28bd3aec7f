package block

import (
	"math"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// MaxKeptRead limits the size of an XREAD reply that is kept in the state, where each
// reader has its own copy. The client's node fetches a larger one.
const MaxKeptRead = 16 << 10

// waitToRead is Handlers.wait for XREAD. If the client blocks, the reply carries its
// command with "$" resolved.
func (s *serving) waitToRead(w *waiter) resp.Reply {
	if reply, got := s.attempt(w); got {
		return reply
	}
	w.args = ResolveIn(s.root.On(w.db), s.table.Lookup(w.args[0]), w.args)
	s.enter(w) // only LOCK refuses
	return queuedAs(w.args)
}

// RunReader runs a blocked client's XREAD during apply. All readers share the limits of one request, and
// those that do not fit are left to read for themselves.
func RunReader(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	reply := commands.RunRead(tx, func() resp.Reply { return core.RunUntracked(spec, tx, args) })
	if core.IsLimitError(reply) {
		return commands.WrongGroup()
	}
	return reply
}

// settleReaders serves every reader in a queue that has new entries. As in Redis, a key
// of another type leaves them blocked.
func (s *serving) settleReaders(q Queue) {
	var all []*waiter
	s.eachAfter(q, "", math.MaxInt32/2, func(place string) { all = append(all, s.waiting(place)) })
	var wire []byte
	for _, w := range all {
		reply := RunReader(s.root.On(w.db), s.table.Lookup(w.args[0]), w.args)
		if IsEmpty(reply) || reply.IsError() && !commands.IsWrongGroup(reply) {
			continue
		}
		s.leave(w)
		if wire = reply.Append(wire[:0], resp.Wire); len(wire) > MaxKeptRead {
			s.deliver(w, commands.WrongGroup())
		} else {
			s.deliverWire(w, string(wire))
		}
	}
}
