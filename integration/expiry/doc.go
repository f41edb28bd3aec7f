// Package expiry tests TTLs and leases in the cases that need real processes: an upgrade from a
// release whose log time is ahead, and SIGSTOP. The other cases are in package simulation.
package expiry
