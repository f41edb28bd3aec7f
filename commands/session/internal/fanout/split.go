package fanout

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"coordd/commands"
	"coordd/commands/session/internal/failure"
	"coordd/commands/trait"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/ring"
)

// split is a command of which each group answers a part.
type split struct {
	command
	sent    []part // in the current round
	done    []part // answered or failed
	earlier int    // how many of done are from earlier rounds
}

// part is one group's call.
type part struct {
	Ref
	keys    []int      // of a byKey: positions in the command's arguments
	slots   *slots.Set // of a bySlot
	wrapped bool       // by onSlots
	reply   resp.Reply
	err     error
}

// failed returns an error reply if some part failed. A write that was applied elsewhere must
// not be reported as having changed nothing.
func (s *split) failed() (refusal resp.Reply) {
	var err error
	applied, write := false, s.spec.Flags&commands.Write != 0
	for _, done := range s.done {
		switch {
		case done.err == nil:
			applied = true
		case err == nil || s.Failures.Unknown(done.err):
			err = done.err
		}
		if !refusal.IsError() && done.reply.IsError() {
			refusal = done.reply
		}
	}
	switch {
	case err == nil:
		return refusal
	case write && applied && !s.Failures.Unknown(err):
		return resp.Error(failure.PartlyApplied)
	}
	return s.Failures.Reply(err, write)
}

func (s *split) sum() resp.Reply {
	total := int64(0)
	for _, done := range s.done {
		total += done.reply.Int
	}
	return resp.Int(total)
}

// RanInRound returns the slots on which the command ran in the last round.
func (s *split) RanInRound() (ran slots.Set) {
	for _, done := range s.done[s.earlier:] {
		if done.slots != nil {
			ran = ran.Union(*done.slots)
		}
		for _, i := range done.keys {
			ran.Add(ring.SlotOf(s.args[i]))
		}
	}
	return ran
}

// byKey is a command that is split by its keys or channels.
type byKey struct {
	split
	head int   // arguments before the keys
	left []int // positions of the keys that are still to be sent
}

// SplitByKey sends each group its keys of a command. If sent is not nil, that call has already
// run the command on some of them.
func (p *Planner) SplitByKey(run Run, spec *commands.Spec, args []string, sent *Ref) Rerouter {
	b := &byKey{split: split{command: command{p, run, spec, args}}, head: 1, left: make([]int, 0, len(args))}
	if spec.Is(trait.PerChannel) {
		b.head = 2
	}
	for i := b.head; i < len(args); i++ {
		b.left = append(b.left, i)
	}
	if sent != nil {
		b.sent, b.left = []part{{Ref: *sent, keys: b.left}}, nil
		b.Collect()
	}
	b.Reroute()
	return b
}

func (b *byKey) Reroute() {
	keysOf := make([][]int, b.Groups)
	for _, i := range b.left {
		g := b.GroupOfKey(b.args[i])
		keysOf[g] = append(keysOf[g], i)
	}
	b.left, b.sent, b.earlier = nil, make([]part, 0, min(len(b.left), len(keysOf))), len(b.done)
	for g, keys := range keysOf {
		if keys == nil {
			continue
		}
		args := append(make([]string, 0, b.head+len(keys)), b.args[:b.head]...)
		for _, i := range keys {
			args = append(args, b.args[i])
		}
		b.sent = append(b.sent, part{Ref: b.run.Add(g, b.spec, args), keys: keys})
	}
}

func (b *byKey) Collect() bool {
	b.done = slices.Grow(b.done, len(b.sent))
	for _, sent := range b.sent {
		result := b.run.Result(sent.Ref)
		switch sent.reply, sent.err = result.Reply, result.Err; {
		case result.Partial:
			covered, reply := Unwrap(result.Reply)
			keys := sent.keys
			sent.keys, sent.reply = nil, reply
			for _, i := range keys {
				if covered.Has(ring.SlotOf(b.args[i])) {
					sent.keys = append(sent.keys, i)
				} else {
					b.left = append(b.left, i)
				}
			}
		case result.Refused:
			b.left = append(b.left, sent.keys...)
			continue
		}
		b.done = append(b.done, sent)
	}
	b.sent = nil
	return len(b.left) > 0
}

// Gather adds counts, or puts each key's elements in the order of the command's keys.
func (b *byKey) Gather() resp.Reply {
	if refusal := b.failed(); refusal.IsError() {
		return refusal
	}
	if b.spec.Flags&commands.AggSum != 0 {
		return b.sum()
	}
	width := len(b.done[0].reply.Elems) / len(b.done[0].keys)
	all := make([]resp.Reply, width*(len(b.args)-b.head))
	for _, done := range b.done {
		for j, i := range done.keys {
			copy(all[width*(i-b.head):], done.reply.Elems[width*j:][:width])
		}
	}
	return resp.Array(all...)
}

// bySlot is a command on the whole keyspace, which runs exactly once for each slot.
// Changes to scripts and functions work the same way: a group that gets its first slots
// inherits them from the previous owner, so groups without slots are never needed.
type bySlot struct {
	split
	left slots.Set // still to be sent
}

// everywhere sends the command to all slots of the connection's scope.
func (c command) everywhere() *bySlot {
	groups := c.Covered(c.spec)
	if c.spec.Is(trait.BestEffort) && c.spec.Flags&commands.Read != 0 {
		groups = cmp.Or(c.WithLeader(groups&c.Active), groups)
	}
	b := &bySlot{split{command: c}, c.SlotsOf(groups)}
	b.Reroute()
	return b
}

func (b *bySlot) Reroute() {
	for g := range b.Owned {
		set, text := b.left.Intersect(b.Owned[g]), b.Texts[g]
		if set.Len() == 0 {
			continue
		}
		if set != b.Owned[g] {
			text = set.String()
		}
		spec, args := b.spec, b.args
		if b.Epoch > 0 || !b.IsV1(g) {
			spec, args = b.onSlots(text)
		}
		b.sent = append(b.sent, part{Ref: b.run.Add(g, spec, args), slots: &set, wrapped: spec != b.spec})
	}
	b.left, b.earlier = slots.Set{}, len(b.done)
}

func (b *bySlot) Collect() bool {
	// The new owner of a slot may have had the change already, and then rejects it.
	repeated := len(b.done) > 0 && b.spec.Is(trait.ReplacesScripts)
	for _, sent := range b.sent {
		result := b.run.Result(sent.Ref)
		if sent.err = result.Err; sent.err == nil {
			covered, reply := *sent.slots, result.Reply
			if sent.wrapped || reply.IsError() {
				covered, reply = Unwrap(reply)
			}
			b.left = b.left.Union(sent.slots.Minus(covered))
			*sent.slots, sent.reply = sent.slots.Intersect(covered), reply
			if covered.Len() == 0 || repeated && reply.IsError() {
				continue
			}
		}
		b.done = append(b.done, sent)
	}
	b.sent = nil
	return b.left.Len() > 0
}

func (b *bySlot) Gather() resp.Reply {
	if b.spec.Is(trait.BestEffort) {
		if answered := slices.DeleteFunc(slices.Clone(b.done), func(p part) bool { return p.err != nil }); len(answered) > 0 {
			b.done = answered
		}
	}
	switch refusal := b.failed(); {
	case refusal.IsError():
		return refusal
	case b.spec.Flags&commands.AggSum != 0:
		return b.sum()
	case b.spec.Flags&commands.AllSucceeded != 0, len(b.done) == 1:
		return b.done[0].reply
	}
	all := slices.Clone(b.done[0].reply.Elems)
	for _, done := range b.done[1:] {
		if b.spec.Flags&commands.AggLogicalAnd == 0 {
			all = append(all, done.reply.Elems...)
			continue
		}
		for i := range all {
			all[i].Int = max(all[i].Int, done.reply.Elems[i].Int) // EVALSHA copies a script from any group
		}
	}
	return resp.Array(all...)
}

// randomKey is RANDOMKEY. Each group draws a key, and is weighted by its number of keys, so
// that all keys are equally likely.
type randomKey struct{ keys, sizes *bySlot }

func (r *randomKey) Collect() bool {
	keys, sizes := r.keys.Collect(), r.sizes.Collect()
	return keys || sizes
}

func (r *randomKey) Reroute() {
	r.keys.Reroute()
	r.sizes.Reroute()
}

func (r *randomKey) Gather() resp.Reply {
	if refusal := r.keys.failed(); refusal.IsError() {
		return refusal
	}
	sizes := map[int]int64{}
	for _, done := range r.sizes.done {
		sizes[done.Share] = done.reply.Int
	}
	key, total := resp.Null, int64(0)
	for _, done := range r.keys.done {
		if done.reply.Kind == resp.Null.Kind {
			continue
		}
		weight := max(sizes[done.Share], 1)
		if total += weight; rand.Int64N(total) < weight {
			key = done.reply
		}
	}
	return key
}
