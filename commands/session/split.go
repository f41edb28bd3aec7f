package session

import (
	"slices"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// parted is a command that several groups answer for their part.
type parted struct {
	spec *commands.Spec
	args []string
	sent []part // in the current round
	done []part // answered or failed
}

// part is one group's call.
type part struct {
	callRef
	keys  []int      // of a byKey: positions in the command's arguments
	slots *slots.Set // of a bySlot
	reply resp.Reply
}

// byKey is a command that is split by its keys (MGET, DEL, EXISTS, PUBSUB NUMSUB, ...).
type byKey struct {
	parted
	head int   // arguments before the keys
	left []int // positions of the keys that are still to be sent
}

func newByKey(spec *commands.Spec, args []string) *byKey {
	p := &byKey{parted: parted{spec: spec, args: args}, head: 1, left: make([]int, 0, len(args))}
	if countsSubscribers(spec) {
		p.head = 2
	}
	for i := p.head; i < len(args); i++ {
		p.left = append(p.left, i)
	}
	return p
}

func (s *Session) split(r *run, spec *commands.Spec, args []string) *byKey {
	p := newByKey(spec, args)
	p.reroute(s, r)
	return p
}

// reroute sends each group its keys, in their order.
func (p *byKey) reroute(s *Session, r *run) {
	keysOf := make([][]int, s.layout.Groups)
	for _, i := range p.left {
		g := s.owner(p.args[i])
		keysOf[g] = append(keysOf[g], i)
	}
	p.left, p.sent = nil, make([]part, 0, min(len(p.left), len(keysOf)))
	for g, keys := range keysOf {
		if keys == nil {
			continue
		}
		args := append(make([]string, 0, p.head+len(keys)), p.args[:p.head]...)
		for _, i := range keys {
			args = append(args, p.args[i])
		}
		p.sent = append(p.sent, part{callRef: r.add(g, p.spec, args), keys: keys})
	}
}

func (p *byKey) collect(r *run) bool {
	p.done = slices.Grow(p.done, len(p.sent))
	for _, sent := range p.sent {
		switch {
		case r.shares[sent.share].err != nil:
		case r.partlyRefused(sent.callRef):
			covered, reply := unwrap(r.answer(sent.callRef))
			keys := sent.keys
			sent.keys, sent.reply = nil, reply
			for _, i := range keys {
				if covered.Has(ring.SlotOf(p.args[i])) {
					sent.keys = append(sent.keys, i)
				} else {
					p.left = append(p.left, i)
				}
			}
		case r.refused(sent.callRef):
			p.left = append(p.left, sent.keys...)
			continue
		default:
			sent.reply = r.answer(sent.callRef)
		}
		p.done = append(p.done, sent)
	}
	p.sent = nil
	return len(p.left) > 0
}

// gather adds counts, or puts each key's elements in the order of the command's keys.
func (p *byKey) gather(s *Session, r *run) resp.Reply {
	if text := p.failure(s, r); text != "" {
		return resp.Error(text)
	}
	if p.spec.Flags&commands.AggSum != 0 {
		return p.sum()
	}
	width := len(p.done[0].reply.Elems) / len(p.done[0].keys)
	all := make([]resp.Reply, width*(len(p.args)-p.head))
	for _, done := range p.done {
		for j, i := range done.keys {
			copy(all[width*(i-p.head):], done.reply.Elems[width*j:][:width])
		}
	}
	return resp.Array(all...)
}

// failure is the error of a command of which some part failed, or "". A write that went
// through elsewhere must not be called unchanged.
func (p *parted) failure(s *Session, r *run) string {
	var failed error
	applied, text := false, ""
	for _, done := range p.done {
		switch err := r.shares[done.share].err; {
		case err == nil:
			applied = true
		case failed == nil || s.isUnknown(err):
			failed = err
		}
		if text == "" && done.reply.IsError() {
			text = done.reply.Str
		}
	}
	write := p.spec.Flags&commands.Write != 0
	switch {
	case failed == nil:
		return text
	case write && applied && !s.isUnknown(failed):
		return partlyDone
	}
	return s.failure(failed, write)
}

func (p *parted) sum() resp.Reply {
	total := int64(0)
	for _, done := range p.done {
		total += done.reply.Int
	}
	return resp.Int(total)
}

// ranInRound returns the slots on which the command ran in the last round.
func (p *parted) ranInRound(r *run) (ran slots.Set) {
	for _, done := range p.done {
		if done.share < r.round {
			continue
		}
		if done.slots != nil {
			ran = ran.Union(*done.slots)
		}
		for _, i := range done.keys {
			ran.Add(ring.SlotOf(p.args[i]))
		}
	}
	return ran
}
