package raftfsm

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

// TestALeaderThatVanishesMidwayIsReplaced: of three nodes one is lost while another waits
// for a snapshot that it sends; that one's vote is needed.
func TestALeaderThatVanishesMidwayIsReplaced(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	at := leaderOf(t, nodes, 1)
	leader, taker, other := nodes[at].Group(1), nodes[(at+1)%3], nodes[(at+2)%3]
	data, rest := io.Pipe()
	t.Cleanup(func() { rest.Close() })
	self := leader.replica.Transport.EncodePeer(raft.ServerID(leader.replica.Env.NodeID), leader.replica.Transport.LocalAddr())
	go func() {
		_ = leader.replica.Transport.InstallSnapshot(raft.ServerID(taker.ID()), raft.ServerAddress(taker.cfg.PeerAddr), &raft.InstallSnapshotRequest{
			RPCHeader:       raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.replica.Env.NodeID), Addr: self},
			SnapshotVersion: raft.SnapshotVersionMax, Term: leader.Status().Term, Leader: self, LastLogIndex: 1 << 20, LastLogTerm: 1,
			Configuration: raft.EncodeConfiguration(leader.replica.Raft.GetConfiguration().Configuration()), Size: 1 << 20,
		}, &raft.InstallSnapshotResponse{}, data)
	}()
	incomplete := func() bool {
		found, _ := filepath.Glob(filepath.Join(taker.cfg.Dir, "group-1", "snapshots", "*.tmp"))
		return len(found) > 0
	}
	testwait.Until(t, "the snapshot is being taken", incomplete)
	if err := leader.replica.Raft.Shutdown().Error(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "another leads", func() bool { return other.Group(1).Leads() || taker.Group(1).Leads() })
	testwait.Until(t, "nothing is left of the snapshot", func() bool { return !incomplete() })
}
