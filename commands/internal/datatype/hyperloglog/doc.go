// Package hyperloglog implements Redis's HyperLogLog commands.
package hyperloglog
