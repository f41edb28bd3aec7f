package session

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/resp"
)

// bySlot is a command on the whole keyspace, which runs exactly once for each slot.
// Changes to scripts and functions work the same way: a group that gets its first slots
// inherits them from the previous owner, so groups without slots are never needed.
type bySlot struct {
	parted
	left slots.Set // still to be sent
}

// everywhere runs a command on all slots of the connection's scope.
func (s *Session) everywhere(r *run, spec *commands.Spec, args []string) *bySlot {
	groups := s.scopedGroups(spec)
	if spec.Name == "script|exists" {
		groups = cmp.Or(s.withLeader(groups&s.layout.active), groups)
	}
	p := &bySlot{parted{spec: spec, args: args}, s.layout.slotsOf(groups)}
	p.reroute(s, r)
	return p
}

func (p *bySlot) reroute(s *Session, r *run) {
	for g := range s.layout.owned {
		set, text := p.left.Intersect(s.layout.owned[g]), s.layout.texts[g]
		if set.Len() == 0 {
			continue
		}
		if set != s.layout.owned[g] {
			text = set.String()
		}
		spec, args := p.spec, p.args
		if s.layout.Epoch > 0 || !s.isV1(g) {
			spec, args = s.onSlots(text, spec, args)
		}
		p.sent = append(p.sent, part{callRef: r.add(g, spec, args), slots: &set})
	}
	p.left = slots.Set{}
}

// onSlots limits a command to a set of slots.
func (s *Session) onSlots(set string, spec *commands.Spec, args []string) (*commands.Spec, []string) {
	name := commands.SlotsViewName
	if spec.Flags&commands.Write != 0 {
		name = commands.SlotsName
	}
	return s.cfg.Table.Lookup(name), append([]string{name, set}, args...)
}

// unwrap splits the reply to onSlots into the slots that it covers and the command's reply.
func unwrap(wrapped resp.Reply) (covered slots.Set, reply resp.Reply) {
	covered, reply, ok := commands.Covered(wrapped)
	if !ok && !commands.IsWrongGroup(reply) { // another error, which is final
		covered = allSlots
	}
	return covered, reply
}

func (p *bySlot) collect(r *run) bool {
	// The new owner of a slot may have had the change already, and then rejects it.
	repeated := len(p.done) > 0 && changesPrograms(p.spec)
	for _, sent := range p.sent {
		if sh := &r.shares[sent.share]; sh.err == nil {
			covered, reply := *sent.slots, r.answer(sent.callRef)
			if sh.calls[sent.call].spec != p.spec || reply.IsError() {
				covered, reply = unwrap(reply)
			}
			p.left = p.left.Union(sent.slots.Minus(covered))
			*sent.slots, sent.reply = sent.slots.Intersect(covered), reply
			if covered.Len() == 0 || repeated && reply.IsError() {
				continue
			}
		}
		p.done = append(p.done, sent)
	}
	p.sent = nil
	return p.left.Len() > 0
}

// changesPrograms reports whether a command may remove or replace scripts or functions.
// It gets a run of its own, so that no retry changes its order with the commands that use them.
func changesPrograms(spec *commands.Spec) bool {
	const broadcast = commands.AllShards | commands.Write
	return spec.Flags&broadcast == broadcast && (spec.Name == "script|flush" || strings.HasPrefix(spec.Name, "function|"))
}

func (p *bySlot) gather(s *Session, r *run) resp.Reply {
	if needsAnyGroup(p.spec) {
		failed := func(done part) bool { return r.shares[done.share].err != nil }
		if answered := slices.DeleteFunc(slices.Clone(p.done), failed); len(answered) > 0 {
			p.done = answered
		}
	}
	switch text := p.failure(s, r); {
	case text != "":
		return resp.Error(text)
	case p.spec.Flags&commands.AggSum != 0:
		return p.sum()
	case p.spec.Flags&commands.AllSucceeded != 0, len(p.done) == 1:
		return p.done[0].reply
	}
	all := slices.Clone(p.done[0].reply.Elems)
	for _, done := range p.done[1:] {
		if p.spec.Flags&commands.AggLogicalAnd == 0 {
			all = append(all, done.reply.Elems...)
			continue
		}
		for i := range all {
			all[i].Int = min(all[i].Int, done.reply.Elems[i].Int)
		}
	}
	return resp.Array(all...)
}

// anyKey is a RANDOMKEY over several groups. Each draws a key, and is weighted by its
// number of keys, so that all keys are equally likely.
type anyKey struct{ keys, sizes *bySlot }

func (s *Session) randomKey(r *run, spec *commands.Spec, args []string) gatherer {
	return &anyKey{s.everywhere(r, spec, args), s.everywhere(r, s.cfg.Table.Lookup("dbsize"), []string{"dbsize"})}
}

func (a *anyKey) collect(r *run) bool {
	keys, sizes := a.keys.collect(r), a.sizes.collect(r)
	return keys || sizes
}

func (a *anyKey) reroute(s *Session, r *run) {
	a.keys.reroute(s, r)
	a.sizes.reroute(s, r)
}

func (a *anyKey) gather(s *Session, r *run) resp.Reply {
	if text := a.keys.failure(s, r); text != "" {
		return resp.Error(text)
	}
	sizes := make([]int64, len(r.shares))
	for _, done := range a.sizes.done {
		sizes[done.share] = done.reply.Int
	}
	key, total := resp.Null, int64(0)
	for _, done := range a.keys.done {
		if done.reply.Kind == resp.Null.Kind {
			continue
		}
		weight := max(sizes[done.share], 1)
		if total += weight; rand.Int64N(total) < weight {
			key = done.reply
		}
	}
	return key
}
