package replica_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/replica/replicatest"
)

func TestDrainedNodeLosesPreVotesAgainstAnEqualLog(t *testing.T) {
	replicatest.Run(t, 2, nil, func(t *testing.T, nodes []*replicatest.Node) {
		voter, candidate := nodes[0], nodes[1]
		id, addr := raft.ServerID(voter.Self.ID), raft.ServerAddress(voter.Self.PeerAddr)
		req := &raft.RequestPreVoteRequest{ // with the leader's address, or it is refused because there is a leader
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate.Self.ID), Addr: []byte(addr)},
			Term:      voter.Term() + 1, LastLogTerm: voter.Term(), LastLogIndex: voter.Raft.LastIndex(),
		}
		var drained, plain raft.RequestPreVoteResponse
		err := errors.Join(replica.Drained(candidate.Replica).RequestPreVote(id, addr, req, &drained), candidate.Transport.RequestPreVote(id, addr, req, &plain))
		if err != nil || drained.Granted || !plain.Granted {
			t.Errorf("granted when drained: %v, otherwise: %v, error: %v", drained.Granted, plain.Granted, err)
		}
	})
}

func TestAReplyToAHeartbeatIsASignOfLife(t *testing.T) {
	var heard sync.Map
	replicatest.Run(t, 2, func(n *replicatest.Node) { n.Env.Heard = func(id string) { heard.Store(id, true) } }, func(t *testing.T, nodes []*replicatest.Node) {
		heard.Clear()
		time.Sleep(time.Second)
		if _, ok := heard.Load(nodes[1].Self.ID); !ok {
			t.Error("the follower was not heard")
		}
	})
}
