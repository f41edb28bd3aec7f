package membership

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
)

// fakeCluster has the voters a, b and c in every group.
type fakeCluster struct {
	Groups
	down string
}

func (fakeCluster) Required() []uint32          { return []uint32{meta, 1} }
func (fakeCluster) Placed() bool                { return false }
func (fakeCluster) Silent(string) time.Duration { return 0 }

func (fakeCluster) Servers(uint32) []cluster.Server {
	return []cluster.Server{{ID: "a", Voter: true}, {ID: "b", Voter: true}, {ID: "c", Voter: true}}
}

func (c fakeCluster) Progress(_ uint32, m cluster.Member) monitor.Progress {
	if strings.Contains(c.down, m.ID) {
		return monitor.Progress{Member: m, Err: io.EOF}
	}
	return monitor.Progress{Member: m}
}

func TestRemovalAndDrainAreChecked(t *testing.T) {
	for down, want := range map[string][2]error{"": {}, "a": {}, "b": {ErrQuorumLoss, nil}, "bc": {ErrQuorumLoss, ErrNoEligibleLeader}} {
		c := fakeCluster{down: down}
		v := &View{Registry: &registry.Client{Registry: registry.New()}, Groups: c, Health: c}
		if removal, drain := v.checkRemoval("a"), v.checkDrain("a"); !errors.Is(removal, want[0]) || !errors.Is(drain, want[1]) {
			t.Errorf("with %q down: removal %v, drain %v", down, removal, drain)
		}
	}
}
