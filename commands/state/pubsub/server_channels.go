package pubsub

import "slices"

// InvalidationChannel carries the invalidations of client-side caching to RESP2 connections.
const InvalidationChannel = "__redis__:invalidate"

// sentinelChannels are the channels of Redis Sentinel's events, sorted.
var sentinelChannels = []string{
	"+config-update-from", "+convert-to-slave", "+dup-sentinel", "+elected-leader", "+failover-detected", "+failover-end",
	"+failover-end-for-timeout", "+failover-state-reconf-slaves", "+failover-state-select-slave",
	"+failover-state-send-slaveof-noone", "+failover-state-wait-promotion", "+fix-slave-config", "+monitor", "+new-epoch",
	"+odown", "+promoted-slave", "+reboot", "+replica-reconf-done", "+reset-master", "+role-change", "+sdown",
	"+selected-slave", "+sentinel", "+set", "+slave", "+slave-reconf-done", "+slave-reconf-inprog", "+slave-reconf-sent",
	"+switch-master", "+tilt", "+try-failover", "+vote-for-leader",
	"-dup-sentinel", "-failover-abort-no-good-slave", "-failover-abort-not-elected", "-failover-abort-slave-timeout",
	"-monitor", "-odown", "-role-change", "-sdown", "-tilt",
}

// IsServerChannel reports whether a channel is for each node's own events. Apply refuses a PUBLISH there,
// so a change of this set needs a feature version.
func IsServerChannel(name string) bool {
	_, isSentinel := slices.BinarySearch(sentinelChannels, name)
	return isSentinel || name == InvalidationChannel
}
