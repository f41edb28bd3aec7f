package health

import (
	"strings"
	"testing"
)

// fixture is a cluster with one group, which the first node leads.
type fixture struct {
	views   Views
	members map[string]Peer
}

func assess(ids string, change func(fixture)) Report {
	f := fixture{Views{}, map[string]Peer{}}
	for i, id := range strings.Fields(ids) {
		f.members[id] = Peer{Voter: true, Index: 8990}
		f.set(id, View{Leads: i == 0, Term: 2, Applied: 9000})
	}
	change(f)
	r := Report{Groups: []Group{{ID: 1, Slots: [][2]int{{0, 16383}}}}}
	for id := range f.members {
		r.Nodes = append(r.Nodes, Node{ID: id, Up: f.views[id] != nil})
	}
	r.Assess(f.views)
	return r
}

func (f fixture) set(id string, v View) {
	v.Members, v.Commit = f.members, v.Applied
	f.views[id] = map[int]View{1: v}
}

func TestAssess(t *testing.T) {
	for name, c := range map[string]struct {
		ids                    string
		change                 func(fixture)
		tolerance              int
		state, leader, problem string
	}{
		"one node":       {"a", func(fixture) {}, 0, Healthy, "a", ""},
		"four nodes":     {"a b c d", func(fixture) {}, 1, Healthy, "a", ""},
		"follower down":  {"a b c d e", func(f fixture) { f.views["c"] = nil }, 1, Degraded, "a", "c is unreachable"},
		"leader down":    {"a b c", func(f fixture) { f.views["a"] = nil }, 0, Unavailable, "", "no reachable leader"},
		"leader alone":   {"a b c", func(f fixture) { f.views["b"], f.views["c"] = nil, nil }, 0, Unavailable, "", "no quorum: 1 of 3"},
		"deposed leader": {"a b c", func(f fixture) { f.set("b", View{Leads: true, Term: 3, Applied: 9000}) }, 1, Healthy, "b", ""},
		"nonvoter":       {"a b c", func(f fixture) { f.members["c"] = Peer{} }, 0, Degraded, "a", "not a voter"},
		"partition":      {"a b c", func(f fixture) { f.members["c"] = Peer{Voter: true, Silent: true} }, 0, Degraded, "a", "answer the leader"},
		"no progress":    {"a b", func(f fixture) { f.members["b"] = Peer{Voter: true, Stalled: true} }, 0, Unavailable, "", "no progress"},
		"snapshot":       {"a b c", func(f fixture) { f.members["c"] = Peer{Voter: true, Installing: true} }, 0, Degraded, "a", "snapshot"},
		"stalled disk":   {"a b c", func(f fixture) { f.set("c", View{Fault: "disk"}) }, 0, Degraded, "a", "disk"},
		"starting":       {"a b c", func(f fixture) { clear(f.views["c"]) }, 0, Degraded, "a", "starting"},
		"behind":         {"a b c", func(f fixture) { f.set("c", View{Applied: 1}) }, 1, Degraded, "a", "behind (group 1)"},
	} {
		r := assess(c.ids, c.change)
		if r.State != c.state || r.FailureTolerance != c.tolerance || r.Groups[0].Leader != c.leader || !strings.Contains(strings.Join(r.Problems, ";"), c.problem) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestLagOfUnreachableNodes(t *testing.T) {
	r := assess("a b c", func(f fixture) { f.views["b"], f.views["c"], f.members["c"] = nil, nil, Peer{Voter: true} })
	if known, unknown := r.Node("b").Lag, r.Node("c").Lag; *known != 10 || unknown != nil {
		t.Errorf("lags are %d and %v, want 10 and nil", *known, unknown)
	}
}

// The configuration that is known in an outage may list a node that has left, or has not caught up.
func TestANodeThatIsUpHostsOnlyWhatItServes(t *testing.T) {
	r := assess("down serving standby deleted", func(f fixture) {
		f.views["down"] = nil
		f.set("standby", View{Standby: true, Applied: 9000})
		clear(f.views["deleted"])
	})
	for id, want := range map[string]string{"down": "1", "serving": "1", "standby": "", "deleted": ""} {
		if got := FormatIDs(r.Node(id).Hosts); got != want {
			t.Errorf("%s hosts %q, want %q", id, got, want)
		}
	}
}

func TestFormatIDs(t *testing.T) {
	if got := FormatIDs([]int{0, 1, 2, 5, 7, 8}); got != "0-2,5,7-8" {
		t.Error(got)
	}
}

func TestPlannedMoveIsHealthyUnlessReplicasAreMissing(t *testing.T) {
	for replicas, want := range map[int]string{1: "", 3: "under-replicated: 1 of 2 replicas healthy (group 1)"} {
		f := fixture{Views{}, map[string]Peer{"a": {Voter: true}, "b": {Installing: true}}}
		f.set("a", View{Leads: true, Term: 1})
		f.set("b", View{})
		r := Report{Replicas: replicas, Nodes: []Node{{ID: "a", Up: true}, {ID: "b", Up: true}}, Groups: []Group{{ID: 1, Assigned: []string{"b"}}}}
		if r.Assess(f.views); strings.Join(r.Problems, ";") != want {
			t.Errorf("%d replicas: %q", replicas, r.Problems)
		}
	}
}

func TestLowDiskDegradesTheCluster(t *testing.T) {
	f := fixture{Views{}, map[string]Peer{"a": {Voter: true}}}
	f.set("a", View{Leads: true, Term: 1})
	r := Report{Nodes: []Node{{ID: "a", Up: true, Disk: &Disk{FreeBytes: 5 << 20, RequiredBytes: 9 << 20, Low: true}}}, Groups: []Group{{ID: 1}}}
	const want = "node a is low on disk space, so growing writes fail: 5 MB free, 9 MB required"
	if r.Assess(f.views); r.State != Degraded || strings.Join(r.Problems, ";") != want {
		t.Errorf("%s: %q", r.State, r.Problems)
	}
}
