package sentinel

import "coordd/internal/machine/state/subscribers"

// IsChannel reports whether a channel is one of Sentinel's, on which only the node itself publishes.
func IsChannel(name string) bool {
	return name != subscribers.InvalidationChannel && subscribers.IsServerChannel(name)
}
