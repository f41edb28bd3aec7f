package shards

import (
	"fmt"
	"time"
)

// NormalSilence is the time between two probes of a healthy node, with a margin.
const NormalSilence = 1500 * time.Millisecond

// LostQuorum implements session.Quorum. Idle groups do not count.
func (r *Raft) LostQuorum() string {
	for id := First; id <= r.Map().Ring.Groups(); id++ {
		if lost := r.lostQuorumOf(id); lost != "" {
			return lost
		}
	}
	return r.lostQuorumOf(Registry)
}

// lostQuorumOf only words an error. Unlike topology.View.LacksQuorum, it does not wait for ring.DownAfter.
func (r *Raft) lostQuorumOf(id int) string {
	if r.HasLeader(id) {
		return ""
	}
	voters := r.Info(id).Voters
	if len(voters) == 0 { // a group without a local replica has had no leader since this node started
		voters = r.Placement().Replicas[uint32(id)]
	}
	reachable := 0
	for _, node := range voters {
		if r.Silent(node) <= NormalSilence {
			reachable++
		}
	}
	if len(voters) == 0 || reachable > len(voters)/2 {
		return ""
	}
	return fmt.Sprintf("the quorum is lost, since this node reaches %d of %d voters of group %d (see coordd status)", reachable, len(voters), id)
}
