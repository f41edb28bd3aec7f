package replica

import "github.com/hashicorp/raft"

// Drained returns the transport that r would use on a drained node.
func Drained(r *Replica) raft.WithPreVote {
	return &yieldingTransport{Transport: r.Transport, drained: func() bool { return true }}
}
