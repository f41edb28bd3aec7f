package pubsub

import (
	"maps"
	"slices"
	"strings"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// Groups are the commands of this package.
func (h *Hub) Groups() []commands.Group {
	return []commands.Group{{Name: "pubsub", Specs: append(h.words(), h.data()...)}}
}

func (h *Hub) words() []commands.Spec {
	const flags = commands.PubSub | commands.NoScript | commands.Loading | commands.Stale
	sharded := commands.Keys{First: 1, Last: -1, Step: 1}
	return []commands.Spec{
		{Name: "psubscribe", Arity: -2, Flags: flags, Since: "2.0.0", Syntax: "pattern [pattern ...]", Summary: "Listens to all channels that match patterns.", Conn: h.subscribe(patterns)},
		{Name: "punsubscribe", Arity: -1, Flags: flags, Since: "2.0.0", Syntax: "[pattern [pattern ...]]", Summary: "Stops listening to patterns, or to all of them.", Conn: h.unsubscribe(patterns)},
		{Name: "ssubscribe", Arity: -2, Flags: flags | commands.NotKeys, Keys: sharded, Since: "7.0.0", Syntax: "shardchannel [shardchannel ...]", Summary: "Listens to shard channels.", Conn: h.subscribe(shards)},
		{Name: "subscribe", Arity: -2, Flags: flags, Since: "2.0.0", Syntax: "channel [channel ...]", Summary: "Listens to channels.", Conn: h.subscribe(channels)},
		{Name: "sunsubscribe", Arity: -1, Flags: flags | commands.NotKeys, Keys: sharded, Since: "7.0.0", Syntax: "[shardchannel [shardchannel ...]]", Summary: "Stops listening to shard channels, or to all of them.", Conn: h.unsubscribe(shards)},
		{Name: "unsubscribe", Arity: -1, Flags: flags, Since: "2.0.0", Syntax: "[channel [channel ...]]", Summary: "Stops listening to channels, or to all of them.", Conn: h.unsubscribe(channels)},
	}
}

// The words of the confirmations.
var (
	joined = [len(kinds)]string{"subscribe", "psubscribe", "ssubscribe"}
	left   = [len(kinds)]string{"unsubscribe", "punsubscribe", "sunsubscribe"}
)

func (h *Hub) subscribe(k kind) func(*commands.Client, []string) resp.Reply {
	return func(c *commands.Client, args []string) resp.Reply {
		p := h.place.Load()
		if p == nil {
			return errNotReady
		}
		s := h.of(c)
		var fresh []string
		replies := make([]resp.Reply, 0, len(args)-1)
		for _, name := range args[1:] {
			if _, known := s.topics[k][name]; !known {
				name = strings.Clone(name)
				s.topics[k][name] = struct{}{}
				fresh = append(fresh, name)
			}
			replies = append(replies, resp.Push(resp.Bulk(joined[k]), resp.Bulk(name), resp.Int(s.count(k))))
		}
		if state := c.State(); state.Proto == resp.RESP2 && !state.Subscribed() {
			c.Hold() // redirected invalidations must follow the confirmation
		}
		h.change(p, c, s, k, fresh, true)
		s.show(c, s.topics)
		return resp.Several(replies...)
	}
}

func (h *Hub) unsubscribe(k kind) func(*commands.Client, []string) resp.Reply {
	return func(c *commands.Client, args []string) resp.Reply {
		p := h.place.Load()
		if p == nil {
			return errNotReady
		}
		s := h.of(c)
		names := args[1:]
		if len(names) == 0 {
			names = slices.Sorted(maps.Keys(s.topics[k]))
		}
		var gone []string
		var replies []resp.Reply
		for _, name := range names {
			if _, known := s.topics[k][name]; known {
				delete(s.topics[k], name)
				gone = append(gone, name)
			}
			replies = append(replies, resp.Push(resp.Bulk(left[k]), resp.Bulk(name), resp.Int(s.count(k))))
		}
		if len(names) == 0 {
			replies = append(replies, resp.Push(resp.Bulk(left[k]), resp.Null, resp.Int(s.count(k))))
		}
		h.change(p, c, s, k, gone, false)
		s.show(c, s.topics)
		return resp.Several(replies...)
	}
}

// count is what confirmations tell: shard channels are counted apart.
func (s *subscriber) count(k kind) int64 {
	if k == shards {
		return int64(len(s.topics[shards]))
	}
	return int64(len(s.topics[channels]) + len(s.topics[patterns]))
}

// change has a client join or leave topics. Unless the client is deferred, it returns when
// that has taken effect.
func (h *Hub) change(p *place, c *commands.Client, s *subscriber, k kind, names []string, joins bool) {
	for _, text := range names {
		name := topicName{k, text}
		for _, part := range p.partsOf(h, name) {
			one := &change{part: part, name: name, client: c, joins: joins, done: func() {}}
			if part == p.here {
				s.local = append(s.local, one)
				continue
			}
			one.done = s.settle
			s.unsettled.Add(1)
			s.begun = append(s.begun, one)
			part.begin(one)
		}
	}
	if !s.deferred {
		h.finish(s)
	}
}

// settle records that one of the begun changes has taken effect.
func (s *subscriber) settle() {
	if s.unsettled.Add(-1) == 0 {
		select {
		case s.settled <- struct{}{}:
		default:
		}
	}
}

// finish returns when every group has counted a client's changes. After the request
// timeout they take effect regardless. Changes that need no group come last, so that they
// too begin with the reply.
func (h *Hub) finish(s *subscriber) {
	if !h.await(s) {
		for _, one := range s.begun {
			one.part.force(one)
		}
	}
	for _, one := range s.local {
		one.part.begin(one)
	}
	s.begun, s.local = nil, nil
}

// await reports whether all begun changes were counted in time.
func (h *Hub) await(s *subscriber) bool {
	late := time.NewTimer(h.cfg.RequestTimeout)
	defer late.Stop()
	for s.unsettled.Load() > 0 {
		select {
		case <-s.settled:
		case <-late.C:
			return false
		case <-s.begun[0].part.ctx.Done(): // the hub is closed
			return false
		}
	}
	return true
}
