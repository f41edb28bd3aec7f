package pubsub

import (
	"strconv"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
)

// deliverEvent publishes a keyspace event to this node's subscribers. All nodes
// apply the same log, so each finds the same events by itself.
func (p *part) deliverEvent(e core.Event) {
	events := core.EventClass(p.hub.events.Load())
	db := strconv.Itoa(e.DB) + "__:"
	if events&core.EventsByKey != 0 {
		p.deliverOne(pubsubstate.KeyspacePrefix+db+e.Key, e.Name, e.Author)
	}
	if events&core.EventsByName != 0 {
		p.deliverOne(pubsubstate.KeyeventPrefix+db+e.Name, e.Key, e.Author)
	}
}

// deliverOne delivers a message of this node's own making to all who listen.
func (p *part) deliverOne(channel, payload, author string) {
	covers := func(c *core.Client) bool { return c.Covers(p.group) }
	p.deliver(channel, false, []item{{what: core.Message{Payload: payload, Author: author}}}, covers)
}
