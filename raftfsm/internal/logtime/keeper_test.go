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

func TestTicksForAStreamOfDeadlines(t *testing.T) {
	const period = 10 // ms
	for _, c := range []struct {
		name           string
		batched, stale bool
		perSecond      uint64
	}{
		{"TTLs", true, false, 20},
		{"TTLs with stale reads", true, true, 1000 / period},
		{"urgent ones", false, false, 1000 / period},
	} {
		t.Run(c.name, func(t *testing.T) {
			replicatest.Run(t, 1, nil, func(t *testing.T, nodes []*replicatest.Node) {
				n := nodes[0]
				before, first := n.Applied(), n.Clock.Now()+period
				n.Machine.Deadline.Store(first)
				n.Machine.Period.Store(period)
				n.Machine.Batched.Store(c.batched)
				k := NewKeeper(n.Replica, Config{StaleReads: c.stale})
				k.Start()
				k.Reschedule.Notify()
				time.Sleep((period + 1) * time.Millisecond)
				if n.LogTime() != first {
					t.Error("the first deadline was not met")
				}
				time.Sleep(time.Second)
				if ticks := n.Applied() - before - 1; ticks != c.perSecond {
					t.Errorf("%d ticks in a second, want %d", ticks, c.perSecond)
				}
			})
		})
	}
}
