package logtime

import (
	"testing"
	"time"

	"coordd/raftfsm/internal/replica/replicatest"
)

func TestTheLeaderTicksOnceAtADeadline(t *testing.T) {
	replicatest.Run(t, 1, nil, func(t *testing.T, nodes []*replicatest.Node) {
		n := nodes[0]
		before, deadline := n.Applied(), n.Clock.Now()+5000
		n.Machine.Deadline.Store(deadline)
		k := NewKeeper(n.Replica, Config{})
		k.Start()
		k.Reschedule.Notify()
		if time.Sleep(time.Minute); n.Applied() != before+1 || n.LogTime() != deadline {
			t.Errorf("%d ticks, the last %d ms after the deadline", n.Applied()-before, n.LogTime()-deadline)
		}
	})
}
