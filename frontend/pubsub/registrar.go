package pubsub

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/internal/submit"
	"coordd/ring"
)

// registrar tells one group how many subscribers this node has. It tells of
// topics, not of changes: whatever was lost or told twice, the last count is
// right.
type registrar struct {
	dirty   map[pubsubstate.Topic]struct{} // topics whose count the group may not know
	sent    map[uint64][]pubsubstate.Topic // by batch, until its effect arrives
	ignored map[pubsubstate.Topic]struct{} // sent while the group did not serve their slot
	pending []*change                      // changes that wait to be counted
	batch   uint64                         // number of the last registration
	running bool                           // a goroutine is telling
	again   bool                           // a registration is wanted, though nothing is dirty
	ctx     context.Context                // ends with close
	down    atomic.Bool                    // the last registration failed

	// unqueued is set while a change may not be queued for the log. Written under part.mu.
	unqueued atomic.Bool
	// submitMu keeps registrations in order: it is held from gathering one until it is
	// queued. It guards inFlight and is taken before part.mu.
	submitMu sync.Mutex
	inFlight map[chan struct{}]struct{} // each is closed when its proposal ends
}

const (
	batchNames = 4096    // topics in one registration
	batchBytes = 1 << 20 // of names in it, but for the last one
	retryAfter = 100 * time.Millisecond
)

// mark has the group told of a topic; part.mu is held.
func (p *part) mark(name pubsubstate.Topic) {
	p.dirty[name] = struct{}{}
	p.wake()
}

// wake starts telling, unless it is under way; part.mu is held.
func (p *part) wake() {
	p.unqueued.Store(true)
	if !p.running {
		p.running = true
		go p.register() // ends when nothing is left to tell, or with close
	}
}

// announce tells the group of this start of the node, even though nobody has
// subscribed yet; part.mu is held.
func (p *part) announce() {
	p.again = true
	p.wake()
}

// renew tells the group everything once more.
func (p *part) renew() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name := range p.topics {
		p.dirty[name] = struct{}{}
	}
	for _, name := range p.unconfirmed() {
		p.dirty[name] = struct{}{}
	}
	p.announce()
}

// unconfirmed lists the topics whose count the group may lack; part.mu is held.
func (p *part) unconfirmed() []pubsubstate.Topic {
	names := slices.AppendSeq(slices.Collect(maps.Keys(p.dirty)), maps.Keys(p.ignored))
	for _, batch := range p.sent {
		names = append(names, batch...)
	}
	return names
}

// register flushes until nothing is dirty. Changes made while it waits for a commit share
// the next registration, unless a publisher flushes them first.
func (p *part) register() {
	if _, err := p.place.awaitLog(p.ctx, p.group); err != nil {
		return
	}
	for running := true; running && p.ctx.Err() == nil; {
		p.flush()
		p.awaitProposals(p.ctx)
		p.mu.Lock()
		running = p.unqueued.Load()
		p.running = running
		p.mu.Unlock()
	}
}

// flush returns when all dirty topics are queued for the log.
func (p *part) flush() {
	if !p.unqueued.Load() || p.group >= p.place.cluster.Map().Groups {
		return
	}
	p.submitMu.Lock()
	defer p.submitMu.Unlock()
	for args, names := p.gather(); args != nil; args, names = p.gather() {
		p.submit(p.batch, args, names)
	}
}

// submit returns when a registration is queued. If it then fails, its topics become dirty
// again. submitMu is held.
func (p *part) submit(batch uint64, args []string, names []pubsubstate.Topic) {
	ctx, cancel := context.WithTimeout(p.ctx, p.hub.cfg.RequestTimeout)
	g, cmds := p.place.cluster.Group(p.group), [][]byte{core.EncodeCommand(nil, 0, args)}
	future := g.Submit(ctx, cmds, submit.Options{})
	done := make(chan struct{})
	p.inFlight[done] = struct{}{}
	go func() { // ends after the request timeout, or with close
		defer cancel()
		_, err := future.Wait()
		p.down.Store(err != nil) // before the read index, which takes long if this node lags
		if err == nil {
			_, _ = g.ReadIndex(ctx) // without it, this node applies the entry a little later
		} else {
			select {
			case <-time.After(retryAfter):
				p.untold(batch, names)
			case <-p.ctx.Done():
			}
		}
		close(done)
		p.submitMu.Lock()
		defer p.submitMu.Unlock()
		delete(p.inFlight, done)
	}()
}

// untold takes back that a failed registration has told of topics.
func (p *part) untold(batch uint64, names []pubsubstate.Topic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sent, batch)
	for _, name := range names {
		p.dirty[name] = struct{}{}
	}
	for _, c := range p.pending {
		if c.batch == batch {
			c.batch = 0
		}
	}
	p.again = true
	p.wake()
}

// gather makes a registration of what is dirty, nil if nothing is. submitMu is held.
func (p *part) gather() (args []string, names []pubsubstate.Topic) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.dirty) == 0 && !p.again {
		p.unqueued.Store(false)
		return nil, nil
	}
	p.again = false
	p.batch++
	r := pubsubstate.Registration{Node: p.place.Origin, Start: p.place.Start, Batch: p.batch, AsksSlots: !p.known}
	told := map[pubsubstate.Topic]bool{}
	size := 0
	for name := range p.dirty {
		if len(names) >= batchNames || size > batchBytes {
			break
		}
		delete(p.dirty, name)
		names = append(names, name)
		told[name] = true
		size += len(name.Text)
		if p.counts(name) {
			r.Counts = append(r.Counts, pubsubstate.Count{Topic: name, N: p.topics[name].count()})
		}
	}
	for _, c := range p.pending {
		if c.batch == 0 && told[c.name] { // else it may be counted already
			c.batch = p.batch
		}
	}
	p.sent[p.batch] = names
	return r.Command(), names
}

// counts tells whether this group counts the subscribers of a topic. Channels of
// keyspace events are counted where a PUBLISH to them would go.
func (p *part) counts(name pubsubstate.Topic) bool {
	return name.Kind == pubsubstate.Pattern || p.homed.Has(ring.SlotOf(name.Text))
}

// ignores reports whether a topic's count belongs here, but the group does not serve its
// slot; part.mu is held.
func (p *part) ignores(name pubsubstate.Topic) bool {
	return name.Kind != pubsubstate.Pattern && p.counts(name) && !p.serves.Has(ring.SlotOf(name.Text))
}

// count is how many clients the topic has or will have; nil has none.
func (t *topic) count() int {
	if t == nil {
		return 0
	}
	return len(t.clients) + t.joining - t.leaving
}

// counted carries out the changes that a registration told of, where the group accepted it.
func (p *part) counted(batch uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	accepted := map[pubsubstate.Topic]bool{}
	for _, name := range p.sent[batch] {
		if accepted[name] = !p.ignores(name); !accepted[name] {
			p.ignored[name] = struct{}{}
		}
	}
	maps.DeleteFunc(p.sent, func(earlier uint64, names []pubsubstate.Topic) bool {
		if earlier < batch { // it failed, or its effect was lost
			for _, name := range names {
				p.mark(name)
			}
		}
		return earlier <= batch
	})
	kept := p.pending[:0]
	for _, c := range p.pending {
		if c.batch != 0 && c.batch <= batch && accepted[c.name] {
			p.take(c)
		}
		if !c.settled {
			kept = append(kept, c)
		}
	}
	clear(p.pending[len(kept):])
	p.pending = kept
	if len(p.dirty) == 0 {
		p.shrink()
	}
}
