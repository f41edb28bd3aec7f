package fanout

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/failure"
	"coordd/internal/slots"
	"coordd/resp"
)

// part is what one group has answered of a split command.
type part struct {
	Result
	group int
	keys  []int // of byKey: positions in the command's arguments
}

// failed returns an error reply if some part failed. A write that was applied elsewhere must
// not be reported as having changed nothing.
func (c command) failed(done []part) (refusal resp.Reply) {
	var err error
	applied, write := false, c.spec.Flags&core.Write != 0
	for _, p := range done {
		switch {
		case p.Err == nil:
			applied = true
		case err == nil || c.Failures.Unknown(p.Err):
			err = p.Err
		}
		if !refusal.IsError() && p.Reply.IsError() {
			refusal = p.Reply
		}
	}
	switch {
	case err == nil:
		return refusal
	case write && applied && !c.Failures.Unknown(err):
		return resp.Error(failure.PartlyApplied)
	}
	return c.Failures.Reply(err, write)
}

func sum(done []part) resp.Reply {
	total := int64(0)
	for _, p := range done {
		total += p.Reply.Int
	}
	return resp.Int(total)
}

// await waits after a part that was refused as a whole or for some slots.
func (c command) await(refused part) error {
	if !commands.IsWrongGroup(refused.Reply) {
		refused.Reply = commands.WrongGroup()
	}
	return c.Await(refused.group, refused.Reply)
}

// byKey sends each group its keys or channels. It adds counts, or puts each key's elements in the order of the keys.
func (c command) byKey() resp.Reply {
	head := 1 // arguments before the keys
	if c.spec.Is(trait.PerChannel) {
		head = 2
	}
	var left []int
	for i := head; i < len(c.args); i++ {
		left = append(left, i)
	}
	var done []part
	for {
		sent := c.sendKeys(head, left)
		var refused part
		left = nil
		for _, p := range sent {
			if commands.IsWrongGroup(p.Reply) {
				refused, left = p, append(left, p.keys...)
			} else {
				done = append(done, p)
			}
		}
		if len(left) == 0 {
			break
		}
		if err := c.await(refused); err != nil {
			done = append(done, part{Result: Result{Err: err}})
			break
		}
	}
	switch refusal := c.failed(done); {
	case refusal.IsError():
		return refusal
	case c.spec.Flags&core.AggSum != 0:
		return sum(done)
	}
	width := len(done[0].Reply.Elems) / len(done[0].keys)
	all := make([]resp.Reply, width*(len(c.args)-head))
	for _, p := range done {
		for j, i := range p.keys {
			copy(all[width*(i-head):], p.Reply.Elems[width*j:][:width])
		}
	}
	return resp.Array(all...)
}

func (c command) sendKeys(head int, keys []int) (sent []part) {
	var calls []Call
	for _, i := range keys {
		group := c.GroupOfKey(c.args[i])
		at := slices.IndexFunc(calls, func(call Call) bool { return call.Group == group })
		if at < 0 {
			at, calls, sent = len(calls), append(calls, Call{group, c.spec, slices.Clone(c.args[:head])}), append(sent, part{group: group})
		}
		calls[at].Args, sent[at].keys = append(calls[at].Args, c.args[i]), append(sent[at].keys, i)
	}
	for i, result := range c.Send(calls...) {
		sent[i].Result = result
	}
	return sent
}

// bySlot runs a command exactly once for each slot of the connection's scope.
// Changes to scripts and functions work the same way: a group that gets its first slots
// inherits them from the previous owner, so groups without slots are never needed.
func (c command) bySlot() (done []part) {
	for left := c.scope(); ; {
		// The new owner of a slot may have had the change already, and then rejects it.
		calls, repeated := c.slotCalls(left), len(done) > 0 && c.spec.Is(trait.ReplacesScripts)
		var refused part
		for i, result := range c.Send(calls...) {
			sent := left.Intersect(c.Owned[calls[i].Group])
			p, covered := c.partOf(calls[i], result, sent)
			if left = left.Minus(sent.Intersect(covered)); sent.Minus(covered).Len() > 0 {
				refused = p
			}
			if covered.Len() > 0 && !(repeated && p.Reply.IsError()) {
				done = append(done, p)
			}
		}
		if left.Len() == 0 {
			return done
		}
		if err := c.await(refused); err != nil {
			return append(done, part{Result: Result{Err: err}})
		}
	}
}

// scope returns the slots that the command must cover.
func (c command) scope() slots.Set {
	groups := c.Covered(c.spec)
	if c.spec.Is(trait.BestEffort) && c.spec.Flags&core.Read != 0 {
		groups = cmp.Or(c.WithLeader(groups&c.Active), groups)
	}
	return c.SlotsOf(groups)
}

// partOf unwraps the result of a call on some slots, and returns those for which it is final.
func (c command) partOf(call Call, result Result, sent slots.Set) (p part, covered slots.Set) {
	p, covered = part{Result: result, group: call.Group}, sent
	if p.Err == nil && (call.Spec != c.spec || p.Reply.IsError()) {
		covered, p.Reply = unwrap(p.Reply)
	}
	return p, covered
}

// RunAll is Run for several calls of a trait.BestEffort command, which each group gets together. It returns
// the replies to the first of them, at least one. The others may have run in some groups, and must be repeated.
func (p *Planner) RunAll(s Sender, spec *core.Spec, all [][]string) (replies []resp.Reply) {
	c := command{p, s, spec, nil}
	scope := c.scope()
	var calls []Call
	for _, c.args = range all {
		calls = append(calls, c.slotCalls(scope)...)
	}
	groups := len(calls) / len(all)
	var done []part
	for i, result := range c.Send(calls...) {
		sent := scope.Intersect(c.Owned[calls[i].Group])
		ran, covered := c.partOf(calls[i], result, sent)
		if sent.Minus(covered).Len() > 0 { // a slot is moving
			return append(replies, p.Run(s, spec, all[len(replies)]))
		}
		done = append(done, ran)
		if len(done) == groups {
			replies = append(replies, c.mergeSlots(done))
			done = nil
		}
	}
	return replies
}

func (c command) slotCalls(left slots.Set) (calls []Call) {
	for g, owned := range c.Owned {
		set, text := left.Intersect(owned), c.Texts[g]
		if set.Len() == 0 {
			continue
		}
		if set != owned {
			text = set.String()
		}
		spec, args := c.onSlots(text)
		calls = append(calls, Call{g, spec, args})
	}
	return calls
}

// mergeSlots makes one reply of the result of bySlot.
func (c command) mergeSlots(done []part) resp.Reply {
	if c.spec.Is(trait.BestEffort) {
		if answered := slices.DeleteFunc(slices.Clone(done), func(p part) bool { return p.Err != nil }); len(answered) > 0 {
			done = answered
		}
	}
	switch refusal := c.failed(done); {
	case refusal.IsError():
		return refusal
	case c.spec.Flags&core.AggSum != 0:
		return sum(done)
	case c.spec.Flags&core.AllSucceeded != 0, len(done) == 1:
		return done[0].Reply
	}
	all := slices.Clone(done[0].Reply.Elems)
	for _, p := range done[1:] {
		if c.spec.Flags&core.AggLogicalAnd == 0 {
			all = append(all, p.Reply.Elems...)
			continue
		}
		for i := range all {
			all[i].Int = max(all[i].Int, p.Reply.Elems[i].Int) // EVALSHA copies a script from any group
		}
	}
	return resp.Array(all...)
}

// randomKey has each group draw a key, and weights it by its number of keys, so that all keys are equally likely.
func (c command) randomKey() resp.Reply {
	drawn := c.bySlot()
	if refusal := c.failed(drawn); refusal.IsError() {
		return refusal
	}
	sizes := map[int]int64{}
	for _, p := range (command{c.Planner, c.Sender, c.Table.Lookup("dbsize"), []string{"dbsize"}}).bySlot() {
		sizes[p.group] += p.Reply.Int
	}
	key, total := resp.Null, int64(0)
	for _, p := range drawn {
		if p.Reply.Kind == resp.Null.Kind {
			continue
		}
		weight := max(sizes[p.group], 1)
		if total += weight; rand.Int64N(total) < weight {
			key = p.Reply
		}
	}
	return key
}
