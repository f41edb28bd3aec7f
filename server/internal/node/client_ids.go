package node

import "hash/crc32"

// Behind a load balancer a client can take an ID from one node to another, so each process counts
// from a number of its own. The client packages tell nodes apart by the bits above the counter.
// IDs stay far below 2^53, the limit of exact integers in JavaScript.
const (
	clientCounterBits = 24
	processNumbers    = 1 << 27
)

// baseClientID returns the number after which the process with a run ID counts its connections.
func baseClientID(runID string) uint64 {
	process := 1 + uint64(crc32.ChecksumIEEE([]byte(runID)))%processNumbers // 0 is that of earlier releases
	return process << clientCounterBits
}
