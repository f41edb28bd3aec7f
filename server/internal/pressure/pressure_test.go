package pressure

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/evict"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// fakeRaft is a node that hosts group 2 and is low on disk space.
type fakeRaft struct {
	Raft
	sent []string
}

func (*fakeRaft) Placed() bool                          { return false }
func (*fakeRaft) IsDown(string) bool                    { return false }
func (*fakeRaft) Disk() raftfsm.DiskStatus              { return raftfsm.DiskStatus{Low: true} }
func (*fakeRaft) Hosted() iter.Seq[shards.Replica]      { return slices.Values([]shards.Replica{{ID: 2}}) }
func (*fakeRaft) Replica(id int) (shards.Replica, bool) { return shards.Replica{ID: id}, id == 2 }

func (r *fakeRaft) Query(_ context.Context, _ time.Duration, _ string, body []byte, _ func(string) bool) []raftfsm.QueryResult {
	r.sent = append(r.sent, string(body))
	return nil
}

func TestReportsApplyToHostedGroupsUntilTheyExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raft := &fakeRaft{}
		m := &Monitor{Raft: raft, Evictor: evict.New(evict.Config{}), HeapFull: func() bool { return false }}
		if _, err := m.Serve("peer", []byte(`{"Full":4,"Lagging":true}`)); err != nil {
			t.Fatal(err)
		}
		if m.GroupFull(2) || !m.GroupFull(3) || !m.PeerLagging() || !m.Overfills(1, 3) || m.Overfills(3, 1) {
			t.Error("the peer's report does not apply to exactly group 3")
		}
		if m.Shortage(1) != 0 || m.Shortage(2) != commands.DiskLow || m.Shortage(shards.Registry) != commands.DiskLow {
			t.Error("the node's own shortage does not apply to exactly group 2")
		}
		ctx, cancel := context.WithTimeout(t.Context(), reportExpiry+time.Second)
		defer cancel()
		if m.Run(ctx); m.GroupFull(3) || m.PeerLagging() {
			t.Error("the report did not expire")
		}
		want := fmt.Sprintf(`{"Full":0,"Lagging":false,"Shortage":%d,"Short":2}`, commands.DiskLow)
		if len(raft.sent) < 2 || raft.sent[0] != want {
			t.Errorf("sent %q, want %s repeatedly", raft.sent, want)
		}
	})
}
