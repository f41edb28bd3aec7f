package pubsub

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/glob"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/resp"
)

// Limits of what waits to be handed out for one group. Applying waits rather than
// exceed them.
const (
	queueBytes = 16 << 20
	queueAge   = 100 * time.Millisecond // of the oldest
	itemBytes  = 64                     // of an item beside its texts
	takenItems = 256                    // that are handed out together
)

// queue is what the outlet of a group leaves for the goroutine that hands out.
type queue struct {
	limit  *atomic.Int64 // see Hub.LimitQueues
	wanted atomic.Bool   // somebody listens to something
	entry  uint64        // log index of the items that are being added; used only by the outlet

	mu      sync.Mutex // guards all below
	news    sync.Cond  // of all below; its lock is mu
	items   []item
	taken   int // of items: those that are being handed out
	bytes   int
	needs   int    // bytes of an item that waits to be added
	put     uint64 // items that were ever put
	closing bool
	paused  bool // handing out waits for another group, so age is no sign of overload
}

// item is something to be handed out: a core.Message, a core.Event or SubkeyEvent,
// *commands.SlotsChanged, pubsubstate.Registered or Subscribed, renewal, gap, *barrier or stepEnd.
type item struct {
	what  any
	size  int
	at    time.Time
	index uint64 // of its entry
}

// renewal says that the state may have lost this node's registrations.
type renewal struct{}

// gap says that the state was replaced by a later one: what was published on the
// way there is not known on this node.
type gap struct{}

func newQueue(limit *atomic.Int64) *queue {
	q := &queue{limit: limit}
	q.news.L = &q.mu
	return q
}

// add puts an item behind the others. It waits while there is too much, or while
// the oldest has waited for too long.
func (q *queue) add(what any, size int) {
	size += itemBytes
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	for len(q.items) > 0 && !q.closing && (q.exceededBy(size) || !q.paused && now.Sub(q.items[0].at) > queueAge) {
		q.needs = size
		q.news.Wait()
		q.needs, now = 0, time.Now()
	}
	q.items = append(q.items, item{what, size, now, q.entry})
	q.bytes += size
	q.put++
	q.news.Broadcast()
}

func (q *queue) exceededBy(size int) bool { return int64(q.bytes+size) > q.limit.Load() }

// take waits for items and returns the first ones; nil at the end. What it has
// returned before has been handed out by then; it calls removed once that is gone.
func (q *queue) take(removed func()) []item {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, i := range q.items[:q.taken] {
		q.bytes -= i.size
	}
	clear(q.items[:q.taken])
	q.items = q.items[q.taken:]
	q.taken = 0
	removed()
	q.news.Broadcast()
	for len(q.items) == 0 && !q.closing {
		q.items = nil // with its room
		q.news.Wait()
	}
	if q.closing {
		return nil
	}
	q.taken = min(len(q.items), takenItems)
	return q.items[:q.taken:q.taken]
}

// oldest returns the log index of the first item, if there is one.
func (q *queue) oldest() (index uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) == 0 {
		return 0, false
	}
	return q.items[0].index, true
}

// hasItemsBefore reports whether an item that was added before t has not been handed out yet.
func (q *queue) hasItemsBefore(t time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items) > 0 && q.items[0].at.Before(t)
}

// from returns the items from a position in those taken, to the end of the queue. They are valid
// until the next take.
func (q *queue) from(position int) []item {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.items[position:]
}

// full reports whether applying waits for space.
func (q *queue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.needs > 0 && q.exceededBy(q.needs)
}

// settle waits until what is in the queue now has been handed out.
func (q *queue) settle() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for last := q.put; q.put-uint64(len(q.items)) < last && !q.closing; {
		q.news.Wait()
	}
}

func (q *queue) pause(paused bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.paused = paused
	q.news.Broadcast()
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closing = true
	q.news.Broadcast()
}

// wanted reports whether messages may find a subscriber. It reads incoming first, which
// drops only after the subscribers have arrived.
func (p *part) wanted() bool { return p.incoming.Load() > 0 || p.queue.wanted.Load() }

// effects puts what somebody may want to hear into the queue.
func (p *part) effects(e *commands.Effects) {
	p.queue.entry = e.Index
	if e.Restored {
		p.queue.add(gap{}, 0)
		return
	}
	events := core.EventClass(p.hub.events.Load())
	if events&core.ExpiredEvents != 0 && p.wanted() {
		for _, t := range e.Touched {
			if t.Expired {
				p.event(core.Event{Class: core.ExpiredEvents, Name: "expired", DB: t.DB, Key: t.Key})
			}
		}
	}
	for _, effect := range e.Emitted {
		switch effect := effect.(type) {
		case core.Message:
			if p.wanted() {
				effect.Channel, effect.Payload, effect.Author = strings.Clone(effect.Channel), strings.Clone(effect.Payload), strings.Clone(effect.Author)
				p.queue.add(effect, len(effect.Channel)+len(effect.Payload))
			}
		case core.Event:
			if effect.Class&events != 0 && p.wanted() {
				p.event(effect)
			}
		case core.SubkeyEvent:
			if p.wanted() {
				p.subkeyEvent(effect)
			}
		case commands.Ordered:
			p.order.enqueue(effect)
		case commands.SlotsChanged:
			p.queueMove(effect)
		case pubsubstate.Registered:
			if p.place.isThisStart(effect.Node, effect.Start) {
				p.queue.add(effect, 0)
			}
		case pubsubstate.Subscribed:
			if p.place.isThisStart(effect.Node, effect.Start) {
				p.expect(effect)
				p.queue.add(effect, 0)
			}
		case pubsubstate.Forgotten:
			if effect.Node == p.place.Origin && effect.Start >= p.place.Start { // this start was taken for dead
				p.queue.add(renewal{}, 0)
			}
		}
	}
	p.order.received.Store(e.Index)
	p.place.progress.Notify()
}

func (p *part) event(e core.Event) {
	e.Name, e.Key, e.Author = strings.Clone(e.Name), strings.Clone(e.Key), strings.Clone(e.Author)
	p.queue.add(e, len(e.Name)+len(e.Key))
}

// handOut pushes what is in the queue to its subscribers, until the queue is
// closed.
func (p *part) handOut() {
	for items := p.queue.take(p.place.progress.Notify); items != nil; items = p.queue.take(p.place.progress.Notify) {
		for at, n := 0, 0; at < len(items); at += n {
			p.order.current.Store(items[at].index)
			n = 1
			switch what := items[at].what.(type) {
			case *barrier:
				p.order.await(what, items[at].at, at)
			case stepEnd:
				p.order.endStep()
			case *commands.SlotsChanged:
				if what.Gained.Len() > 0 {
					p.gain(what)
				} else {
					p.lose(what)
				}
			case pubsubstate.Registered:
				if what.AskedSlots {
					p.learn(what)
				}
				p.counted(what.Batch)
			case pubsubstate.Subscribed:
				p.enter(what)
			case renewal:
				p.renew()
			case gap:
				p.cutOff()
				p.renew()
			default:
				if !p.order.skips() {
					n = p.handOutMessages(items[at:])
				}
			}
		}
	}
}

// handOutMessages delivers the event or the messages that items begin with, and returns their number.
func (p *part) handOutMessages(items []item) (n int) {
	switch what := items[0].what.(type) {
	case core.Message:
		n = sameChannel(items, what)
		if p.admits(what.Channel) {
			p.deliver(what.Channel, what.Shard, items[:n], nil)
		}
		return n
	case core.Event:
		if p.admits(what.Key) {
			p.deliverEvent(what)
		}
	case core.SubkeyEvent:
		if p.admits(what.Key) {
			p.deliverSubkeys(what)
		}
	}
	return 1
}

// sameChannel is how many of the first items are messages of one author on the same
// channel: they are sent together.
func sameChannel(items []item, first core.Message) int {
	for n, i := range items {
		if m, ok := i.what.(core.Message); !ok || m.Channel != first.Channel || m.Shard != first.Shard || m.Author != first.Author {
			return n
		}
	}
	return len(items)
}

// deliver pushes messages on one channel to all of a kind who listen; nil is all.
func (p *part) deliver(channel string, shard bool, messages []item, kind func(*core.Client) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if shard {
		p.topics[pubsubstate.Topic{Kind: pubsubstate.ShardChannel, Text: channel}].push(messages, kind, "smessage", channel)
		return
	}
	p.topics[pubsubstate.Topic{Kind: pubsubstate.Channel, Text: channel}].push(messages, kind, "message", channel)
	for pattern, t := range p.patterns {
		if glob.Match(pattern, channel) {
			t.push(messages, kind, "pmessage", pattern, channel)
		}
	}
}

// yieldAfter is after how many clients the goroutine that hands out lets others
// run: every push makes another goroutine send, and thousands of those must not
// stand in line before everything else.
const yieldAfter = 64

// push sends messages to all clients of a topic (nil has none) that are of a
// kind: words, and the payload. They are encoded once for each protocol.
func (t *topic) push(messages []item, kind func(*core.Client) bool, words ...string) {
	if t == nil {
		return
	}
	var encoded [resp.RESP3 + 1][]byte
	author := messages[0].what.(core.Message).Author
	n := 0
	for c := range t.clients {
		if kind != nil && !kind(c) {
			continue
		}
		proto := c.Proto()
		if encoded[proto] == nil {
			encoded[proto] = encode(proto, messages, words)
		}
		c.PushInOrder(author, encoded[proto])
		if n++; n%yieldAfter == 0 {
			runtime.Gosched()
		}
	}
}

func encode(proto resp.Proto, messages []item, words []string) []byte {
	var b []byte
	elems := make([]resp.Reply, len(words)+1)
	for i, w := range words {
		elems[i] = resp.Bulk(w)
	}
	for _, m := range messages {
		elems[len(words)] = resp.Bulk(m.what.(core.Message).Payload)
		b = resp.Push(elems...).Append(b, proto)
	}
	return b
}
