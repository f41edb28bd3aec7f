package block

import (
	"math"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// maxKeptRead limits the size of an XREAD reply that is kept in the state, where each
// reader has its own copy. The client's node fetches a larger one.
const maxKeptRead = 16 << 10

// waitToRead is coordd.wait for XREAD. If the client blocks, the reply carries its
// command with "$" resolved.
func (s *serving) waitToRead(w *waiter) resp.Reply {
	if reply, got := s.attempt(w); got {
		return reply
	}
	w.args = resolveIn(s.root.On(w.db), s.table.Lookup(w.args[0]), w.args)
	s.enter(w) // only LOCK refuses
	return resp.Reply{Kind: enrolled.Kind, Elems: []resp.Reply{resp.Bulk(encodeRecord(w.args))}}
}

// readFor runs a blocked client's XREAD during apply. All readers share the limits of one request, and
// those that do not fit are left to read for themselves.
func readFor(tx *store.Tx, spec *commands.Spec, args []string) resp.Reply {
	reply := commands.RunRead(tx, func() resp.Reply { return commands.RunUntracked(spec, tx, args) })
	if commands.ExceededRequestLimit(reply) {
		return commands.WrongGroup()
	}
	return reply
}

// settleReaders serves every reader in a queue that has new entries. As in Redis, a key
// of another type leaves them blocked.
func (s *serving) settleReaders(q queue) {
	var all []*waiter
	s.next(q, "", math.MaxInt32/2, func(place string) { all = append(all, s.waiting(place)) })
	var wire []byte
	for _, w := range all {
		reply := readFor(s.root.On(w.db), s.table.Lookup(w.args[0]), w.args)
		if isNothing(reply) || reply.IsError() && !commands.IsWrongGroup(reply) {
			continue
		}
		s.leave(w)
		if wire = reply.Append(wire[:0], resp.Wire); len(wire) > maxKeptRead {
			s.tell(w, commands.WrongGroup())
		} else {
			s.tellWire(w, string(wire))
		}
	}
}
