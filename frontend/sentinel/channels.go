package sentinel

import pubsubstate "coordd/commands/state/pubsub"

// IsChannel reports whether a channel is one of Sentinel's, on which only the node itself publishes.
func IsChannel(name string) bool {
	return name != pubsubstate.InvalidationChannel && pubsubstate.IsServerChannel(name)
}
