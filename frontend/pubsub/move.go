package pubsub

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/internal/slots"
	"coordd/ring"
)

// Each slot is homed in exactly one part, which has the subscribers of its channels. Homes
// follow the groups' effects, not the slot map: when the destination's part reaches the
// activation, it waits until the source's part has reached the release, and then takes the
// subscribers over. That keeps a channel's messages in order across two logs.
//
// A node can miss those entries, before it starts or inside a snapshot. A part therefore asks
// for its group's slots when it registers for the first time, and again after a gap.

// ownership is what a part knows of its group's slots, as of the effects it has handed out.
// The plain fields change only in place.rearrange, so place.mu or part.mu protects a read.
type ownership struct {
	initial  slots.Set // by the map at startup; what an unrestricted group serves
	homed    slots.Set
	serves   slots.Set // confirmed by the group
	known    bool      // serves is complete
	active   bool      // the group has slots, or a move to it is past its release
	silent   bool      // a destination gave up waiting for this group
	gapped   bool      // a gap may have hidden an activation; changed only by handOut
	released uint64    // log index of the last release that was handed out

	incoming atomic.Int32 // queued activations, which may bring subscribers
}

func (o *ownership) assume(set slots.Set) {
	o.initial, o.homed, o.active = set, set, set.Len() > 0
}

// clientSet collects the clients that may have missed a message.
type clientSet = map[*core.Client]struct{}

// Why subscribers are disconnected.
const (
	causeGap        = "this node skipped entries of the group"
	causeMissedMove = "this node missed part of a slot move"
	causeReplay     = "they subscribed before this node had replayed the group's log"
)

// reassign is rearrange for changes of ownership. Afterwards each part takes the slots that
// only it is known to serve, and clients that may have missed a message are disconnected.
func (p *part) reassign(cause string, f func(missed clientSet)) {
	missed := clientSet{}
	p.place.rearrange(func() {
		f(missed)
		for _, part := range p.place.parts() {
			part.claim(part.serves, nil, missed)
		}
	})
	if len(missed) > 0 {
		p.hub.cfg.Logger.Warn("disconnecting subscribers that may have missed messages", "group", p.group+1, "clients", len(missed), "cause", cause)
	}
	for c := range missed {
		c.Kill()
	}
}

// queueMove queues a release or an activation.
func (p *part) queueMove(move commands.SlotsChanged) {
	if move.Gained.Len() > 0 {
		p.incoming.Add(1)
	}
	p.queue.add(&move, 0)
}

// lose handles a release. The subscribers stay until the destination takes them.
func (p *part) lose(move *commands.SlotsChanged) {
	to := p.place.part(move.To)
	p.reassign(causeMissedMove, func(clientSet) {
		p.serves, p.released = p.serves.Minus(move.Lost), move.Release
		p.active, to.active = !p.known || p.serves.Len() > 0, true
	})
}

// gain handles an activation.
func (p *part) gain(move *commands.SlotsChanged) {
	defer p.incoming.Add(-1)
	from := p.place.part(move.From)
	inOrder := p.replays(move) || p.awaitRelease(from, move.Release)
	if p.ctx.Err() != nil {
		return
	}
	if !inOrder {
		p.hub.cfg.Logger.Info("gap in a group's messages", "group", from.group+1, "cause", "its release of slots did not arrive within request-timeout")
	}
	p.reassign(causeMissedMove, func(missed clientSet) {
		if !inOrder {
			p.overtake(from, move.Gained)
			from = nil
		}
		if p.known { // slots that are still homed here were away during a gap
			p.subscribersOf(move.Gained.Intersect(p.homed), missed)
		}
		p.claim(move.Gained, from, missed)
		if p.known { // otherwise this may be an old entry, and the slots long gone
			p.serve(p.serves.Union(move.Gained))
		}
	})
}

// overtake gives up waiting for the release of some slots. If the source has not received them
// yet, the group that still seems to serve them lags too. It runs in rearrange.
func (p *part) overtake(from *part, set slots.Set) {
	from.silent = true
	fresh := set.Minus(p.place.overtaken)
	for _, other := range p.place.parts() {
		if other == from || other != p && other.serves.Intersect(fresh).Len() > 0 {
			other.serves, other.known = other.serves.Minus(set), false
			other.announce()
		}
	}
	p.place.overtaken = p.place.overtaken.Union(set)
}

// admits reports whether the next message, for a key or channel, may be delivered.
func (p *part) admits(name string) bool {
	if p.followsGap(name) || !p.screenReplay() {
		return false
	}
	slot := ring.SlotOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.place.overtaken.Has(slot) || p.homed.Has(slot)
}

// replays reports whether an activation had happened before this node started.
func (p *part) replays(move *commands.SlotsChanged) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.known && p.released == 0 && move.Gained.Minus(p.homed).Len() == 0
}

// awaitRelease waits until the source has handed out everything before a release. It
// reports false if that takes longer than a request may.
func (p *part) awaitRelease(from *part, release uint64) bool {
	p.place.progress.Notify() // the source may be waiting for what precedes the activation
	p.queue.pause(true)
	defer p.queue.pause(false)
	ctx, cancel := context.WithTimeout(p.ctx, p.hub.cfg.RequestTimeout)
	defer cancel()
	for b := (&barrier{number: p.place.barriers.Add(1)}); ; {
		progress := p.place.progress.Next()
		p.place.mu.RLock()
		released, silent, changed := from.released >= release, from.silent, p.place.changed
		p.place.mu.RUnlock()
		if released || silent {
			return released
		}
		if from.order.passed(b, commands.Predecessor{Index: release}) {
			return true // it was before this node started, or in a gap that has been handled
		}
		select {
		case <-changed:
		case <-progress:
		case <-ctx.Done():
			return false
		}
	}
}

// catchUp waits until the group's committed effects are queued. It reports false if ctx ends first.
func (p *part) catchUp(ctx context.Context) bool {
	log, err := p.place.awaitLog(ctx, p.group)
	if err != nil {
		return false
	}
	for {
		if _, err := log.ReadIndex(ctx); err == nil {
			return true
		}
		select {
		case <-time.After(retryAfter):
		case <-ctx.Done():
			return false
		}
	}
}

// learn takes the group's answer to the question which slots it serves.
func (p *part) learn(r pubsubstate.Registered) {
	p.reassign(causeMissedMove, func(clientSet) {
		p.known, p.silent = true, false
		p.replay = replay{ended: true}
		if r.Slots != nil {
			p.serve(*r.Slots)
		} else {
			p.serve(p.initial)
		}
		p.gapped = p.gapped && p.serves.Minus(p.homed).Len() > 0
	})
}

// serve records the group's slots, and repeats the counts that it may have ignored.
func (p *part) serve(set slots.Set) {
	p.serves, p.active = set, set.Len() > 0
	for name := range p.ignored {
		if set.Has(ring.SlotOf(name.Text)) {
			delete(p.ignored, name)
			p.mark(name)
		}
	}
}

// cutOff handles a gap. It disconnects the subscribers, who would take it for silence. If
// the group had no slots they stay, unless it turns out to have gained some.
func (p *part) cutOff() {
	p.reassign(causeGap, func(missed clientSet) {
		p.serves, p.known, p.gapped = slots.Set{}, false, p.homed.Len() == 0
		if p.homed.Len() > 0 {
			for _, t := range p.topics {
				maps.Copy(missed, t.clients)
			}
		}
	})
}

// followsGap reports whether a message for a key or channel shows that its slot arrived during
// a gap. If so, it disconnects the part's subscribers, who have missed the earlier ones.
func (p *part) followsGap(name string) (follows bool) {
	if !p.gapped {
		return false
	}
	p.reassign(causeMissedMove, func(missed clientSet) {
		if follows = !p.homed.Has(ring.SlotOf(name)); follows {
			p.subscribersOf(slots.All(), missed)
		}
		p.gapped = !follows && (!p.known || p.serves.Minus(p.homed).Len() > 0)
	})
	return follows
}

// subscribersOf adds the clients that listen to any of some slots. It runs in rearrange.
func (p *part) subscribersOf(set slots.Set, clients clientSet) {
	if set.Len() == 0 {
		return
	}
	for name, t := range p.topics {
		if name.SpansGroups() || set.Has(ring.SlotOf(name.Text)) {
			maps.Copy(clients, t.clients)
		}
	}
}

// claim homes slots in p, except those that their present home is known to serve. Messages
// may be missing unless a slot comes from source. It runs in rearrange.
func (p *part) claim(set slots.Set, source *part, missed clientSet) {
	if set = set.Minus(p.homed); set.Len() == 0 {
		return
	}
	for _, from := range p.place.parts() {
		moved := set.Intersect(from.homed).Minus(from.serves)
		if from == p || moved.Len() == 0 {
			continue
		}
		moves := func(name pubsubstate.Topic) bool {
			return name.Kind != pubsubstate.Pattern && moved.Has(ring.SlotOf(name.Text))
		}
		from.homed, p.homed, p.active = from.homed.Minus(moved), p.homed.Union(moved), true
		p.takeOver(from, moves)
		for name, t := range p.topics {
			if from != source && (name.SpansGroups() || moves(name)) {
				maps.Copy(missed, t.clients)
			}
		}
	}
}

// takeOver moves subscribers and their pending changes to p. Channels of keyspace events
// stay in both parts; only their count moves.
func (p *part) takeOver(from *part, moves func(pubsubstate.Topic) bool) {
	for _, name := range from.unconfirmed() {
		if moves(name) {
			delete(from.ignored, name)
			p.mark(name)
		}
	}
	for name, t := range from.topics {
		switch {
		case !moves(name):
		case name.SpansGroups():
			p.mark(name)
		default:
			p.admit(name, t)
			clear(t.clients)
			from.tidy(name, t)
		}
	}
	from.pending = slices.DeleteFunc(from.pending, func(c *change) bool {
		switch {
		case c.settled:
		case !moves(c.name):
			return false
		case c.name.SpansGroups():
			count := c.repeat()
			count.countOnly = true
			p.enqueue(count)
			from.take(c)
		default:
			from.tidy(c.name, from.withdraw(c))
			if c.earlier == nil {
				c.earlier = map[*part]uint64{}
			}
			c.earlier[from] = c.batch
			p.enqueue(c)
		}
		return true
	})
}

// admit adds the clients of another part's topic; mu is held.
func (p *part) admit(name pubsubstate.Topic, t *topic) {
	if len(t.clients) > 0 {
		maps.Copy(p.topic(name).clients, t.clients)
		p.mark(name)
	}
}
