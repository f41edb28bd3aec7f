package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/commands/trait"
)

// withMessageOrder tags the first of a chunk's calls that may cause messages, and reports whether
// there is one. wrapped are the calls with their other metadata; neither list is modified.
func (x *executor) withMessageOrder(group int, calls, wrapped []call) (_ []call, publishes bool) {
	first := slices.IndexFunc(calls, x.mayPublish)
	if first < 0 {
		return wrapped, false
	}
	if args := x.messages.Tag(group, wrapped[first].args); len(args) != len(wrapped[first].args) {
		wrapped = slices.Clone(wrapped)
		wrapped[first].args = args
	}
	return wrapped, true
}

// recordMessages takes the reply to a batch, of which ran are the calls that apply has run.
func (x *executor) recordMessages(group int, ran []call, reply []byte) {
	if index := commands.BatchIndex(reply); index != 0 && slices.ContainsFunc(ran, x.mayPublish) {
		x.messages.Applied(group, index)
	}
}

// mayPublish reports whether a call may cause messages or keyspace events.
func (x *executor) mayPublish(c call) bool {
	switch {
	case !c.writes():
		return false
	case x.node.PubSub.EventsEnabled():
		return true
	case c.spec.Flags&commands.Internal == 0 && !c.spec.Is(trait.Fence|trait.LeaseDo):
		return c.spec.Is(trait.MayPublish)
	case x.router.Groups == 1: // nothing is tagged, so a closer look would only cost time
		return true
	}
	for _, r := range commands.Requests(0, c.args) {
		if spec, _ := x.node.Table.Resolve(r.Inner); spec != nil && spec.Is(trait.MayPublish) {
			return true
		}
	}
	return false
}

func (x *executor) beginMessages() *shard.MessageSteps { return x.messages.Begin(x.client.Author(0)) }
