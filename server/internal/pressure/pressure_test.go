package pressure

import (
	"iter"
	"slices"
	"testing"

	"coordd/commands/core"
	"coordd/frontend/evict"
	"coordd/raftfsm"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/shards"
)

// fakeRaft is a node that hosts group 2 and is low on disk space.
type fakeRaft struct{}

func (*fakeRaft) Placed() bool                          { return false }
func (*fakeRaft) Disk() raftfsm.DiskStatus              { return raftfsm.DiskStatus{Low: true} }
func (*fakeRaft) Hosted() iter.Seq[shards.Replica]      { return slices.Values([]shards.Replica{{ID: 2}}) }
func (*fakeRaft) Replica(id int) (shards.Replica, bool) { return shards.Replica{ID: id}, id == 2 }

func TestReportsApplyToHostedGroups(t *testing.T) {
	m := &Monitor{
		Raft: &fakeRaft{}, Evictor: evict.New(evict.Config{}),
		Peers: func() []peerstatus.Pressure { return []peerstatus.Pressure{{Full: 4, Lagging: true}} },
	}
	if m.GroupFull(2) || !m.GroupFull(3) || !m.PeerLagging() || !m.Overfills(1, 3) || m.Overfills(3, 1) {
		t.Error("the peer's report does not apply to exactly group 3")
	}
	if m.Shortage(1) != 0 || m.Shortage(2) != core.DiskLow || m.Shortage(shards.Registry) != core.DiskLow {
		t.Error("the node's own shortage does not apply to exactly group 2")
	}
	if want := (peerstatus.Pressure{Shortage: core.DiskLow, Short: 2}); m.Own() != want {
		t.Errorf("reports %+v, want %+v", m.Own(), want)
	}
}
