package pubsub

import (
	"maps"
	"slices"
	"strings"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/commands/trait"
	"coordd/resp"
)

// Groups are the commands of this package.
func (h *Hub) Groups() []core.Group {
	group := pubsubstate.Commands(h.cfg.Own)
	helpRow := core.Spec{Name: "pubsub|help", Arity: 2, Flags: core.Loading | core.Stale, Since: "6.2.0", Summary: "Lists the subcommands.", Conn: help}
	group.Specs = append(slices.Concat(h.words(), group.Specs), helpRow)
	return []core.Group{group}
}

func (h *Hub) words() []core.Spec {
	const flags = core.PubSub | core.NoScript | core.Loading | core.Stale
	sharded := core.Keys{First: 1, Last: -1, Step: 1}
	return []core.Spec{
		{Name: "psubscribe", Arity: -2, Flags: flags, Traits: trait.Subscribes, Since: "2.0.0", Syntax: "pattern [pattern ...]", Summary: "Subscribes to the channels that match patterns.", Conn: h.subscribe(pubsubstate.Pattern)},
		{Name: "punsubscribe", Arity: -1, Flags: flags, Traits: trait.Unsubscribes, Since: "2.0.0", Syntax: "[pattern [pattern ...]]", Summary: "Unsubscribes from the given patterns, or from all.", Conn: h.unsubscribe(pubsubstate.Pattern)},
		{Name: "ssubscribe", Arity: -2, Flags: flags | core.NotKeys, Traits: trait.Subscribes, Keys: sharded, Since: "7.0.0", Syntax: "shardchannel [shardchannel ...]", Summary: "Subscribes to shard channels.", Conn: h.subscribe(pubsubstate.ShardChannel)},
		{Name: "subscribe", Arity: -2, Flags: flags, Traits: trait.Subscribes, Since: "2.0.0", Syntax: "channel [channel ...]", Summary: "Subscribes to channels.", Conn: h.subscribe(pubsubstate.Channel)},
		{Name: "sunsubscribe", Arity: -1, Flags: flags | core.NotKeys, Traits: trait.Unsubscribes, Keys: sharded, Since: "7.0.0", Syntax: "[shardchannel [shardchannel ...]]", Summary: "Unsubscribes from the given shard channels, or from all.", Conn: h.unsubscribe(pubsubstate.ShardChannel)},
		{Name: "unsubscribe", Arity: -1, Flags: flags, Traits: trait.Unsubscribes, Since: "2.0.0", Syntax: "[channel [channel ...]]", Summary: "Unsubscribes from the given channels, or from all.", Conn: h.unsubscribe(pubsubstate.Channel)},
	}
}

// The words of the confirmations.
var (
	joined = [pubsubstate.Kinds]string{"subscribe", "psubscribe", "ssubscribe"}
	left   = [pubsubstate.Kinds]string{"unsubscribe", "punsubscribe", "sunsubscribe"}
)

func (h *Hub) subscribe(k pubsubstate.Kind) func(*core.Client, []string) resp.Reply {
	return func(c *core.Client, args []string) resp.Reply {
		p := h.place.Load()
		if p == nil {
			return errNotReady
		}
		s := h.of(c)
		reply := h.join(p, c, s, k, args[1:])
		if !s.deferred {
			h.finish(s)
		}
		s.show(c, s.topics)
		return reply
	}
}

// join begins all subscriptions of a command, or none if they do not fit in memory.
func (h *Hub) join(p *place, c *core.Client, s *subscriber, k pubsubstate.Kind, names []string) resp.Reply {
	if !s.isExempt(k, names) {
		h.memory.admitting.Lock()
		defer h.memory.admitting.Unlock()
		if !h.memory.fits(len(names), p.priceOfJoining(s, k, names)) {
			return errSubscriptionMemory
		}
	}
	var fresh []string
	replies := make([]resp.Reply, 0, len(names))
	for _, name := range names {
		if _, known := s.topics[k][name]; !known {
			name = strings.Clone(name)
			s.topics[k][name] = struct{}{}
			delete(s.ahead, pubsubstate.Topic{Kind: k, Text: name})
			h.memory.charge(s, subscriptionPrice(name))
			fresh = append(fresh, name)
		}
		replies = append(replies, resp.Push(resp.Bulk(joined[k]), resp.Bulk(name), resp.Int(s.count(k))))
	}
	if state := c.State(); state.Proto == resp.RESP2 && !state.Subscribed() {
		c.Hold() // redirected invalidations must follow the confirmation
	}
	h.beginChange(p, c, s, k, fresh, true)
	return resp.Several(replies...)
}

func (h *Hub) unsubscribe(k pubsubstate.Kind) func(*core.Client, []string) resp.Reply {
	return func(c *core.Client, args []string) resp.Reply {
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
				h.memory.charge(s, -subscriptionPrice(name))
				gone = append(gone, name)
			}
			replies = append(replies, resp.Push(resp.Bulk(left[k]), resp.Bulk(name), resp.Int(s.count(k))))
		}
		if len(names) == 0 {
			replies = append(replies, resp.Push(resp.Bulk(left[k]), resp.Null, resp.Int(s.count(k))))
		}
		h.leaveTopics(p, c, s, k, gone)
		s.show(c, s.topics)
		return resp.Several(replies...)
	}
}

// count is what confirmations tell: shard channels are counted apart.
func (s *subscriber) count(k pubsubstate.Kind) int64 {
	if k == pubsubstate.ShardChannel {
		return int64(len(s.topics[pubsubstate.ShardChannel]))
	}
	return int64(len(s.topics[pubsubstate.Channel]) + len(s.topics[pubsubstate.Pattern]))
}
