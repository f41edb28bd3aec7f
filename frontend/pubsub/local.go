package pubsub

import (
	"maps"
	"slices"

	"coordd/commands/core"
	"coordd/commands/glob"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/resp"
)

// LocalReply answers a PUBSUB subcommand from this node's subscribers alone, as a node of
// a Redis Cluster does. The hub must have been started.
func (h *Hub) LocalReply(spec *core.Spec, args []string) resp.Reply {
	switch spec.Name {
	case "pubsub|channels":
		return h.localChannels(pubsubstate.Channel, args)
	case "pubsub|shardchannels":
		return h.localChannels(pubsubstate.ShardChannel, args)
	case "pubsub|numsub":
		return h.localCounts(pubsubstate.Channel, args[2:])
	case "pubsub|shardnumsub":
		return h.localCounts(pubsubstate.ShardChannel, args[2:])
	}
	return resp.Int(int64(len(h.localTopics(pubsubstate.Pattern))))
}

func (h *Hub) localChannels(k pubsubstate.Kind, args []string) resp.Reply {
	if len(args) > 3 {
		return pubsubstate.SubcommandError(args[1])
	}
	list := []resp.Reply{}
	for _, name := range h.localTopics(k) {
		if len(args) == 2 || glob.Match(args[2], name) {
			list = append(list, resp.Bulk(name))
		}
	}
	return resp.Array(list...)
}

// localTopics returns the sorted topics of a kind that have subscribers here.
func (h *Hub) localTopics(k pubsubstate.Kind) []string {
	found := map[string]bool{}
	h.place.Load().eachTopic(func(name pubsubstate.Topic, t *topic) {
		if name.Kind == k && len(t.clients) > 0 && !h.isOwn(name) {
			found[name.Text] = true
		}
	})
	return slices.Sorted(maps.Keys(found))
}

func (h *Hub) localCounts(k pubsubstate.Kind, names []string) resp.Reply {
	place := h.place.Load()
	place.mu.RLock()
	defer place.mu.RUnlock()
	list := []resp.Reply{}
	for _, text := range names {
		name, count := pubsubstate.Topic{Kind: k, Text: text}, 0
		p := place.partsOf(name)[0]
		p.mu.Lock()
		if t := p.topics[name]; t != nil {
			count = len(t.clients)
		}
		p.mu.Unlock()
		list = append(list, resp.Bulk(text), resp.Int(int64(count)))
	}
	return resp.Array(list...)
}
