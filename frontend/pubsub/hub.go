package pubsub

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/shard"
)

// Config is what a Hub needs.
type Config struct {
	// Own tells which channels this node alone publishes on, with PublishHere. It
	// must be pure, and the same on all nodes.
	Own func(channel string) bool
	// RefreshOwn, if set, is called before a subscription to such a channel or to a pattern is
	// confirmed. A publisher that polls for changes uses it to catch up. It may call PublishHere.
	RefreshOwn func()
	// RequestTimeout bounds how long SUBSCRIBE waits to be counted.
	RequestTimeout time.Duration
	// Logger, if set, is told why subscribers are disconnected.
	Logger *slog.Logger
	// MaxBytes, if set, limits the estimated memory of this node's subscriptions. Further ones get OOM.
	MaxBytes func() int
}

// Cluster is what a Hub needs of the cluster that its node belongs to.
type Cluster struct {
	Origin string // the node's id
	Start  uint64 // which start of the node this is: a later one has a larger number
	// Cluster has the groups of keys. They and their slots may change.
	Cluster shard.Cluster
	// HasLeader is optional. With it, subscriptions that span groups wait less for one that is down.
	HasLeader func(group int) bool
}

// Hub is this node's part of publish and subscribe: who of its clients listens to
// what. Safe for many goroutines.
type Hub struct {
	cfg   Config
	place atomic.Pointer[place] // nil until Start

	mu      sync.Mutex // guards clients; what it leads to belongs to the connection's goroutine
	clients map[*core.Client]*subscriber

	events atomic.Uint32 // the classes of keyspace events that are published

	memory     subscriptionMemory
	queueLimit atomic.Int64
}

// subscriber is what one client is subscribed to.
type subscriber struct {
	topics [pubsubstate.Kinds]map[string]struct{}
	bytes  int // their price

	exec       string                     // its last EXEC for which Ahead was asked
	group      int                        // that this EXEC was sent to
	ahead      map[pubsubstate.Topic]bool // that it is to join by that
	aheadBytes int                        // what those commands were admitted for

	deferred  bool          // between Defer and Finish
	begun     []*change     // changes that finish waits for; place.rearrange may add some
	local     []change      // changes that need no group, which finish makes
	unsettled atomic.Int64  // begun changes that have not taken effect
	settled   chan struct{} // signalled when unsettled reaches 0

	needsRefresh bool // finish must call Config.RefreshOwn
}

// NewHub makes a Hub to which clients cannot subscribe before Start.
func NewHub(cfg Config) (*Hub, error) {
	if cfg.Own == nil || cfg.RequestTimeout <= 0 {
		return nil, errors.New("pubsub: Own and RequestTimeout must be set")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	h := &Hub{cfg: cfg, clients: map[*core.Client]*subscriber{}}
	h.memory.limit = cfg.MaxBytes
	h.LimitQueues(queueBytes)
	return h, nil
}

// LimitQueues lowers the bytes of a group's messages that may wait for delivery before its apply does.
func (h *Hub) LimitQueues(bytes int64) { h.queueLimit.Store(min(bytes, queueBytes)) }

// Start has the hub take part: it hands out what Effects brings from now on, and
// tells all groups that earlier starts of this node have no subscribers left. It
// must be called once, and Close at the end.
func (h *Hub) Start(c Cluster) {
	p := newPlace(h, c)
	p.rearrange(func() {
		h.place.Store(p)
		for _, part := range p.parts() {
			part.start()
		}
	})
	go p.followMap()
}

// Close ends the hub's goroutines. Messages that wait are lost.
func (h *Hub) Close() {
	if p := h.place.Load(); p != nil {
		p.end()
	}
}

// Effects takes what an entry of a group has done. It is called by the goroutine
// that applies the group's log, in order.
func (h *Hub) Effects(group int, e *commands.Effects) {
	if p := h.place.Load(); p != nil {
		p.part(group).effects(e)
	}
}

// Delivered returns when everything that Effects has brought so far has been
// pushed to its subscribers.
func (h *Hub) Delivered() {
	if p := h.place.Load(); p != nil {
		for _, part := range p.parts() {
			part.queue.settle()
		}
	}
}

// PublishHere publishes on a channel of this node alone, to all clients of a
// kind; nil is all.
func (h *Hub) PublishHere(channel, payload string, kind func(*core.Client) bool) {
	if p := h.place.Load(); p != nil {
		p.here.deliver(channel, false, []item{{what: core.Message{Payload: payload}}}, kind)
	}
}

// SetEvents says which keyspace events are published from now on. Whoever calls
// it has the engines emit them (commands.Engine.Listen).
func (h *Hub) SetEvents(classes core.EventClass) { h.events.Store(uint32(classes)) }

// Events returns the classes of keyspace events that are published.
func (h *Hub) Events() core.EventClass { return core.EventClass(h.events.Load()) }

// Stats are the channels, patterns and shard channels that clients of this node
// listen to.
type Stats struct{ Channels, Patterns, Shards int }

// Stats counts them.
func (h *Hub) Stats() Stats {
	p := h.place.Load()
	if p == nil {
		return Stats{}
	}
	names := map[pubsubstate.Topic]bool{}
	p.eachTopic(func(name pubsubstate.Topic, _ *topic) { names[name] = true })
	var of [pubsubstate.Kinds]int
	for name := range names {
		of[name.Kind]++
	}
	return Stats{Channels: of[pubsubstate.Channel], Patterns: of[pubsubstate.Pattern], Shards: of[pubsubstate.ShardChannel]}
}

// Topics are what a client listens to: channels of both kinds, and patterns.
func (h *Hub) Topics(c *core.Client) (names, globs []string) {
	p := h.place.Load()
	if p == nil {
		return nil, nil
	}
	p.eachTopic(func(name pubsubstate.Topic, t *topic) {
		switch _, listens := t.clients[c]; {
		case !listens:
		case name.Kind == pubsubstate.Pattern:
			globs = append(globs, name.Text)
		default:
			names = append(names, name.Text)
		}
	})
	return names, globs
}

// UnsubscribeAll begins to end all subscriptions of a client. wait returns when the groups no longer count
// it, and it has been pushed every message for which they did, or else when ctx ends.
func (h *Hub) UnsubscribeAll(c *core.Client) (wait func(ctx context.Context)) {
	s, p := h.of(c), h.place.Load()
	h.finish(s) // a panic may have ended the connection before Finish
	for k, topics := range s.topics {
		h.beginChange(p, c, s, pubsubstate.Kind(k), slices.Collect(maps.Keys(topics)), false)
		for name := range topics {
			h.memory.charge(s, -subscriptionPrice(name))
		}
		clear(topics)
	}
	s.show(c, s.topics)
	return func(ctx context.Context) { h.finishOrGiveUp(s, ctx.Done()) }
}

// Leave ends all subscriptions of a client: at once if its connection has ended,
// else (RESET) when everybody knows, as UNSUBSCRIBE does.
func (h *Hub) Leave(c *core.Client, ended bool) {
	h.mu.Lock()
	s := h.clients[c]
	delete(h.clients, c)
	h.mu.Unlock()
	if s == nil {
		return
	}
	h.finish(s) // a panic may have ended the connection before Finish
	p := h.place.Load()
	for k, topics := range s.topics {
		names := slices.Collect(maps.Keys(topics))
		if !ended {
			h.leaveTopics(p, c, s, pubsubstate.Kind(k), names)
			continue
		}
		for _, text := range names {
			p.drop(pubsubstate.Topic{Kind: pubsubstate.Kind(k), Text: text}, c)
		}
	}
	h.memory.charge(s, -s.bytes)
	for name := range s.ahead { // what became of it may not be known
		p.drop(name, c)
	}
	s.show(c, [pubsubstate.Kinds]map[string]struct{}{})
}

// of is the record of a client, made when it first subscribes.
func (h *Hub) of(c *core.Client) *subscriber {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.clients[c]
	if s == nil {
		s = &subscriber{settled: make(chan struct{}, 1)}
		for k := range s.topics {
			s.topics[k] = map[string]struct{}{}
		}
		h.clients[c] = s
	}
	return s
}

// show lets CLIENT LIST and the session's gates see what a client listens to.
func (s *subscriber) show(c *core.Client, topics [pubsubstate.Kinds]map[string]struct{}) {
	c.Change(func(state *core.ClientState) {
		state.Channels, state.Patterns, state.Shards = len(topics[pubsubstate.Channel]), len(topics[pubsubstate.Pattern]), len(topics[pubsubstate.ShardChannel])
	})
}

// isOwn reports whether only this node publishes on a topic.
func (h *Hub) isOwn(t pubsubstate.Topic) bool {
	return t.Kind == pubsubstate.Channel && h.cfg.Own(t.Text)
}
