package node

import "hash/crc32"

// Behind a load balancer a client can take an ID from one node to another, so each process counts
// from a number of its own. The client packages tell nodes apart by the bits above the counter.
// IDs stay far below 2^53, the limit of exact integers in JavaScript.
const (
	clientCounterBits = 24
	processNumbers    = 1 << 27
)

// processNumber returns what the client IDs of the process with a run ID have above their counter. 0 is
// that of earlier releases.
func processNumber(runID string) uint64 {
	return 1 + uint64(crc32.ChecksumIEEE([]byte(runID)))%processNumbers
}

// peerProcess returns the processNumber of another node, or 0 if that is not known.
func (n *Node) peerProcess(id string) uint64 {
	runID := n.exchange.PeerRunID(id)
	if runID == "" {
		return 0
	}
	return processNumber(runID)
}
