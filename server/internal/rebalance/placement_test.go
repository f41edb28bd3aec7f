package rebalance

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"coordd/frontend/shard"
	"coordd/internal/features"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/settings"
	"coordd/server/internal/topology"
)

// fakeRaft is the registry's leader in a cluster of three nodes and one group, with one replica per group.
type fakeRaft struct {
	Raft
	placement raftfsm.Placement
	probeErr  error // of node b
}

func (*fakeRaft) Meta(string) (string, bool)           { return "1", true }
func (*fakeRaft) Members() []raftfsm.Member            { return []raftfsm.Member{{ID: "a"}, {ID: "b"}, {ID: "c"}} }
func (*fakeRaft) Removed() []string                    { return nil }
func (*fakeRaft) Servers(int) []raftfsm.Server         { return nil }
func (*fakeRaft) Silent(string) time.Duration          { return 0 }
func (*fakeRaft) Zone(string) string                   { return "" }
func (*fakeRaft) IsDrained(string) bool                { return false }
func (*fakeRaft) Leads(int) bool                       { return true }
func (*fakeRaft) ClusterFeatureVersion() int           { return features.Latest }
func (*fakeRaft) ReadIndex(context.Context, int) error { return nil }
func (*fakeRaft) Map() *shard.Map                      { return &shard.Map{Ring: ring.New(1), Groups: 1} }
func (r *fakeRaft) Placement() raftfsm.Placement       { return r.placement }

func (*fakeRaft) Info(id int) ring.GroupInfo {
	return ring.GroupInfo{ID: id, LeaderID: "a", Voters: []string{"a", "b", "c"}}
}

func (r *fakeRaft) SetPlacement(_ context.Context, _, next raftfsm.Placement) (bool, error) {
	r.placement = next
	return true, nil
}

func (r *fakeRaft) Query(context.Context, time.Duration, string, []byte, func(string) bool) []raftfsm.QueryResult {
	return []raftfsm.QueryResult{{Node: raftfsm.Member{ID: "b"}, Err: r.probeErr}}
}

func TestRebalancingWaitsUntilEveryNodeAnswers(t *testing.T) {
	for probeErr, want := range map[error]int{nil: 1, context.DeadlineExceeded: 0} {
		synctest.Test(t, func(t *testing.T) {
			raft, s := &fakeRaft{placement: raftfsm.Placement{Groups: 1}, probeErr: probeErr}, &settings.Settings{RequestTimeout: time.Second}
			nobody := func(string) bool { return false }
			view := &topology.View{Raft: raft, Settings: s, PeerIsLeaving: nobody}
			b := &Rebalancer{Raft: raft, Topology: view, DirectoryLost: nobody, Settings: s, Log: slog.New(slog.DiscardHandler)}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if b.Run(ctx); len(raft.placement.Replicas[1]) != want {
				t.Errorf("probe error %v: group 1 is on %v, want %d nodes", probeErr, raft.placement.Replicas[1], want)
			}
		})
	}
}
