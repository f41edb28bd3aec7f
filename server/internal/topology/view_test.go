package topology

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/frontend/changes"
	"coordd/frontend/shard"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/settings"
)

// fakeRaft is node "a". Group 1 is on b and c, and group 2 on a and b. Node c is down.
type fakeRaft struct {
	Raft
	leaders [3]string
	members []raftfsm.Member
}

func (*fakeRaft) ID() string                    { return "a" }
func (*fakeRaft) Groups() int                   { return 2 }
func (*fakeRaft) Placed() bool                  { return true }
func (*fakeRaft) Removed() []string             { return nil }
func (*fakeRaft) KnownIndex(int, string) uint64 { return 1 }
func (*fakeRaft) Map() *shard.Map               { return &shard.Map{Ring: ring.New(2), Groups: 2} }
func (*fakeRaft) Servers(int) []raftfsm.Server {
	return []raftfsm.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}}
}
func (r *fakeRaft) Members() []raftfsm.Member      { return slices.Clone(r.members) }
func (r *fakeRaft) Leader(id int) (string, uint64) { return r.leaders[id], 1 }
func (r *fakeRaft) HasLeader(id int) bool          { return r.leaders[id] != "" }
func (*fakeRaft) Silent(node string) time.Duration {
	return map[string]time.Duration{"c": time.Minute}[node]
}

func (r *fakeRaft) Info(id int) ring.GroupInfo {
	return ring.GroupInfo{ID: id, LeaderID: r.leaders[id], Voters: [][]string{{"a", "b", "c"}, {"b", "c"}, {"a", "b"}}[id]}
}

func TestLostGroupIsNotTheMaster(t *testing.T) {
	for leaders, want := range map[[3]string]int{{"a", "b", "a"}: 1, {"a", "", "a"}: 2, {"", "", "a"}: 1} {
		v := &View{PeerIsLeaving: nobody, Raft: &fakeRaft{leaders: leaders}, Settings: &settings.Settings{}}
		if got := v.MasterGroup(); got != want {
			t.Errorf("leaders %q: group %d, want %d", leaders, got, want)
		}
	}
}

func TestDiscoveryWaitsForAddresses(t *testing.T) {
	for _, c := range []struct {
		name, leader string
		leaving      []string
		waits        bool
	}{
		{name: "of the leader", leader: "b", waits: true},
		{name: "of the voters in an election", waits: true},
		{name: "but not of a follower", leader: "a"},
		{name: "nor of a removed leader", leader: "b", leaving: []string{"b"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			voters, registered := []string{"a", "b", "c"}, time.Now().Add(electionWait/2)
			view := func() ring.Topology {
				if time.Now().After(registered) {
					return ring.Topology{Nodes: []ring.Node{{ID: "a"}, {ID: "b"}}, Groups: []ring.GroupInfo{{}, {ID: 1, LeaderID: "b"}}}
				}
				return ring.Topology{Nodes: []ring.Node{{ID: "a"}}, Groups: []ring.GroupInfo{{}, {ID: 1, LeaderID: c.leader, Voters: voters}}, Leaving: c.leaving}
			}
			if _, waited := afterElections(view, 1).Node("b"); waited != c.waits {
				t.Errorf("%s: waited: %v", c.name, waited)
			}
		})
	}
}

func TestRedirectUsesTheClusterPort(t *testing.T) {
	raft := &fakeRaft{leaders: [3]string{"a", "b", "a"}, members: []raftfsm.Member{{ID: "b", ClientAddr: "b:1"}}}
	v := &View{PeerIsLeaving: nobody, Raft: raft, Settings: &settings.Settings{}}
	v.PeerPorts = func(id string) peerstatus.Ports { return map[string]peerstatus.Ports{"b": {Main: 2}}[id] }
	for _, r := range ring.New(2).Ranges() {
		if got, want := v.Redirect(r.From, false), map[int]string{1: "b:2"}[r.Group]; got != want {
			t.Fatalf("group %d: %q, want %q", r.Group, got, want)
		}
	}
}

func TestAddressesSurviveARestartWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &settings.Settings{Dir: t.TempDir()}
		before := &View{PeerIsLeaving: nobody, Raft: &fakeRaft{leaders: [3]string{"a"}, members: []raftfsm.Member{{ID: "b", ClientAddr: "b:1"}}}, Settings: s}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		before.SaveMembers(ctx)
		after := &View{PeerIsLeaving: nobody, Raft: &fakeRaft{}, Settings: s}
		after.LoadMembers()
		if b, _ := after.Current().Node("b"); b.ClientAddr != "b:1" {
			t.Errorf("node b is at %q", b.ClientAddr)
		}
	})
}

func nobody(string) bool { return false }

// shrunkRaft has moved all slots to group 1. hasLeader and lacksQuorum describe group 2.
type shrunkRaft struct {
	fakeRaft
	hasLeader, lacksQuorum, outage atomic.Bool
}

func (*shrunkRaft) Map() *shard.Map { return &shard.Map{Ring: ring.New(1), Groups: 2, Epoch: 1} }
func (r *shrunkRaft) HasLeader(id int) bool {
	return !r.outage.Load() && (id != 2 || r.hasLeader.Load())
}
func (r *shrunkRaft) Silent(string) time.Duration {
	return map[bool]time.Duration{true: time.Minute}[r.lacksQuorum.Load()]
}

// A node counts the wrong voters if it missed a group's last change, and live voters can fail to elect a leader.
func TestEachElectionOfAnIdleGroupGetsFiveSeconds(t *testing.T) {
	for name, between := range map[string]func(r *shrunkRaft, on bool){
		"a leader":       func(r *shrunkRaft, on bool) { r.hasLeader.Store(on) },
		"a lost quorum":  func(r *shrunkRaft, on bool) { r.lacksQuorum.Store(on) },
		"a short outage": func(r *shrunkRaft, on bool) { r.outage.Store(on) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				raft := &shrunkRaft{}
				v := &View{Raft: raft, Settings: &settings.Settings{}}
				go v.WatchElections(t.Context())
				expect := func(after time.Duration, want changes.GroupState) {
					t.Helper()
					time.Sleep(after) // simulated
					if got := v.FeedState(2); got != want {
						t.Errorf("state %d, want %d", got, want)
					}
				}
				for range 2 {
					expect(0, changes.IdleLeaderless)
					expect(5*time.Second, changes.IdleLeaderless)
					expect(time.Millisecond, changes.IdleLost)
					expect(time.Minute, changes.IdleLost)
					between(raft, true)
					time.Sleep(time.Second) // in which nobody asks
					between(raft, false)
				}
				raft.hasLeader.Store(true)
				expect(0, changes.Idle)
			})
		})
	}
}

func TestClusterClientsGetOneMasterUnlessEachHasAClusterPort(t *testing.T) {
	for _, c := range []struct {
		name     string
		own      int
		other    peerstatus.Ports
		tls      bool
		redirect string
		want     string // the masters of both groups
	}{
		{name: "no port", want: "b:1 b:1"},
		{name: "only the other", other: peerstatus.Ports{Main: 2}, want: "b:1 b:1"},
		{name: "only this node", own: 2, want: "b:1 b:1"},
		{name: "both", own: 2, other: peerstatus.Ports{Main: 2}, want: "b:2 a:2"},
		{name: "none for TLS", own: 2, other: peerstatus.Ports{Main: 2}, tls: true, want: "b:3 b:3"},
		{name: "both for TLS", own: 2, other: peerstatus.Ports{TLS: 4}, tls: true, want: "b:4 a:2"},
		{name: "redirect", redirect: "yes", want: "b:1 a:1"},
	} {
		raft := &fakeRaft{leaders: [3]string{"a", "b", "a"}, members: []raftfsm.Member{{ID: "b", ClientAddr: "b:1", TLSPort: 3}}}
		v := &View{PeerIsLeaving: nobody, Raft: raft, Settings: &settings.Settings{Advertise: "a:1", ClusterPorts: settings.ClusterPorts{ClusterPort: c.own}, Redirect: c.redirect}}
		v.PeerPorts = func(string) peerstatus.Ports { return c.other }
		told := v.ForCluster(c.tls).For(c.tls).WithSoleMaster()
		first, _ := told.Leader(1)
		second, _ := told.Leader(2)
		if got := first.ClientAddr + " " + second.ClientAddr; got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}
