// Package expiry tests, on real processes, that keys and leases expire neither early
// nor late when wall clocks step and when the cluster has no leader.
package expiry
