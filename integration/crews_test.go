package integration

import (
	"strings"
	"testing"

	"coordd/integration/internal/load"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// crewCases are the crews of the workload, each with what its faults begin with.
var crewCases = []struct {
	name, judged, fault string
	make                func() load.Crew
	plain               bool // a real Redis has all that it needs
}{
	{"appends", "transaction of appends", "appends to ", load.Appends, true},
	{"notifications", "keyspace event", "keyspace events: ", load.Notifications, true},
	{"turns", "look at a line for a lock", "turns:", load.Turns, false},
}

// One redis-server has no fault that they find.
func TestCrewsAcceptOneRedis(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, c := range crewCases {
		if !c.plain {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			w := load.Start(t, seed(t), plainKinds(), cluster.StartRedis(t))
			w.Join(c.make())
			rig.LetRun(t, proofRun, w.Failed)
			if v := finish(t, w); v.Judged[c.judged] == 0 {
				t.Error("none was judged")
			}
		})
	}
}

// Two servers that do not know of one another are found out.
func TestCrewsRefuseTwoServers(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, c := range crewCases {
		t.Run(c.name, func(t *testing.T) {
			var addrs []string
			for range 2 {
				if c.plain {
					addrs = append(addrs, cluster.StartRedis(t))
				} else {
					addrs = append(addrs, cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0].Addr)
				}
			}
			w := load.Start(t, seed(t), plainKinds(), addrs...)
			w.Join(c.make())
			rig.LetRun(t, proofRun, func() bool { return false })
			for _, fault := range w.Finish().Faults {
				if strings.HasPrefix(fault, c.fault) {
					t.Log(fault)
					return
				}
			}
			t.Error("nothing was found")
		})
	}
}
