package node

import (
	"hash/crc32"
	"time"

	"coordd/server/internal/peerstatus"
)

// Behind a load balancer a client can take an ID from one node to another, so each process counts
// from a number of its own. The client packages tell nodes apart by the bits above the counter.
// IDs stay far below 2^53, the limit of exact integers in JavaScript.
const (
	clientCounterBits = 24
	processNumbers    = 1 << 27
)

// processNumber returns what the first client IDs of the process with a run ID have above their counter. It is never 0.
func processNumber(runID string) uint64 {
	return 1 + uint64(crc32.ChecksumIEEE([]byte(runID)))%processNumbers
}

// routableProcess returns what the next client IDs of another node have above their counter. It returns 0 if
// that is not known, or if the node has no connections to spare.
func routableProcess(x *peerstatus.Exchange, id string) uint64 {
	runID, clients := x.PeerClients(id)
	if runID == "" || clients.Crowded {
		return 0
	}
	return processNumber(runID) + clients.Carry
}

// crowdedFor keeps routed clients from reconnecting as soon as their leaving has relieved a node.
const crowdedFor = 10 * time.Second

// clientReporter tells the peers about a node's connections. It is not safe for concurrent use.
type clientReporter struct {
	crowdedUntil time.Time
}

// report takes the connections that are open, their limit, and the number ever accepted. Routes are optional, so
// they leave half of the connections to the clients that have no other node.
func (r *clientReporter) report(open, limit int64, accepted uint64) peerstatus.Clients {
	now := time.Now()
	if 2*open >= limit {
		r.crowdedUntil = now.Add(crowdedFor)
	}
	return peerstatus.Clients{Crowded: now.Before(r.crowdedUntil), Carry: (accepted + 1) >> clientCounterBits}
}
