package leadership

import (
	"testing"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica/replicatest"
)

func TestResignSkipsANodeThatIsCutOff(t *testing.T) {
	replicatest.Run(t, 3, nil, func(t *testing.T, nodes []*replicatest.Node) {
		g := &Group{Replica: nodes[0].Replica, Peers: nodes[0].Peers, Registry: registry.New(), Progress: func(_ uint32, m cluster.Member) monitor.Progress {
			if m.ID == nodes[1].Self.ID {
				return monitor.Progress{Member: m, Applied: 99, CutOff: true}
			}
			return monitor.Progress{Member: m, Applied: 1}
		}}
		err := g.Resign()
		if time.Sleep(time.Second); err != nil || !nodes[2].IsLeader() {
			t.Errorf("the leader is %+v; error %v", g.Leader(), err)
		}
	})
}
