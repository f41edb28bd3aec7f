package placement

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"coordd/internal/testing/short"
)

// simulation applies plans as the Raft layer would, and checks each for safety.
type simulation struct {
	Cluster
	t      *testing.T
	zones  int
	joined int
	copies int // of data groups
}

// simulate starts with every group on every node.
func simulate(t *testing.T, nodes, zones, groups, replicas int) *simulation {
	s := &simulation{Cluster: Cluster{Replicas: replicas}, t: t, zones: zones}
	s.join(nodes)
	for range groups + 1 {
		s.Groups = append(s.Groups, Group{Voters: s.live(nil)})
	}
	return s
}

func (s *simulation) join(count int) {
	for range count {
		s.Nodes = append(s.Nodes, Node{ID: fmt.Sprintf("n%03d", s.joined), Zone: fmt.Sprint(s.joined % s.zones)})
		s.joined++
	}
}

// live returns those of ids that are up; nil stands for all nodes.
func (s *simulation) live(ids []string) (up []string) {
	for _, n := range s.Nodes {
		if n.Health == Up && (ids == nil || slices.Contains(ids, n.ID)) {
			up = append(up, n.ID)
		}
	}
	return up
}

func (s *simulation) quorum(ids []string) bool { return ids != nil && len(s.live(ids)) > len(ids)/2 }

// step plans once, and completes the moves for which done is true.
func (s *simulation) step(done func() bool) {
	incoming, copying, started := map[string]int{}, 0, false
	var newReceivers []string
	for id, a := range Plan(s.Cluster) {
		g := &s.Groups[id]
		if g.New {
			g.Assignment, g.Voters, g.New = a, s.live(a.Nodes), false
		}
		if !slices.Equal(a.Nodes, g.Nodes) && (!s.quorum(g.Voters) || a.Nodes != nil && !s.quorum(a.Nodes)) {
			s.t.Fatalf("group %d: %+v moves to %v without a quorum", id, *g, a.Nodes)
		}
		before, receivers := minus(s.live(g.Nodes), g.Voters), minus(s.live(a.Nodes), g.Voters)
		if g.Assignment = a; !s.quorum(g.Voters) {
			continue
		}
		newReceivers = append(newReceivers, minus(receivers, before)...)
		started = started || len(before) == 0 && len(receivers) > 0
		copying += min(len(receivers), 1)
		for _, node := range receivers {
			incoming[node]++
		}
		if done() {
			s.copies += min(id, 1) * len(receivers)
			if g.Voters = slices.Concat(g.Voters, receivers); s.quorum(a.Nodes) && len(minus(a.Nodes, g.Voters)) == 0 {
				g.Voters = a.Nodes
			}
			if g.Leader = cmp.Or(a.Preferred, g.Leader); !slices.Contains(s.live(g.Voters), g.Leader) {
				g.Leader = s.live(g.Voters)[0]
			}
		}
	}
	if started && copying > maxCopyingGroups || slices.ContainsFunc(newReceivers, func(id string) bool { return incoming[id] > maxCopiesPerNode }) {
		s.t.Fatalf("%d groups are being copied, to %v", copying, incoming)
	}
}

// settle runs until nothing changes.
func (s *simulation) settle() (copies, rounds int) {
	for s.copies = 0; rounds < 100; rounds++ {
		before := slices.Clone(s.Groups)
		if s.step(func() bool { return true }); reflect.DeepEqual(before, s.Groups) {
			return s.copies, rounds
		}
	}
	s.t.Fatalf("no convergence: %+v", s.Cluster)
	return 0, 0
}

// load counts the replicas and leaders of each live node.
func (s *simulation) load() (replicas, leaders []int) {
	for _, id := range s.live(nil) {
		holds, leads := 0, 0
		for _, g := range s.Groups[1:] {
			if !g.Idle && slices.Contains(g.Voters, id) {
				holds++
			}
			if !g.Idle && g.Leader == id {
				leads++
			}
		}
		replicas, leaders = append(replicas, holds), append(leaders, leads)
	}
	return replicas, leaders
}

func (s *simulation) checkBalance() {
	s.t.Helper()
	if replicas, leaders := s.load(); slices.Max(replicas)-slices.Min(replicas) > 1 || slices.Max(leaders)-slices.Min(leaders) > 1 {
		s.t.Fatalf("replicas %v, leaders %v", replicas, leaders)
	}
}

func (s *simulation) zonesOf(ids []string) int {
	zones := map[string]bool{}
	for _, n := range s.Nodes {
		if slices.Contains(ids, n.ID) {
			zones[n.Zone] = true
		}
	}
	return len(zones)
}

// fewestCopies is a lower bound on the copies that lead to equal load.
func (s *simulation) fewestCopies() int {
	replicas, _ := s.load()
	slices.Sort(replicas)
	total, copies := (len(s.Groups)-1)*s.Replicas, 0
	for i, has := range replicas {
		copies += max((total+i)/len(replicas)-has, 0)
	}
	return copies
}

// With -v, this prints the copies that each event takes.
func TestHundredNodes(t *testing.T) {
	short.Skip(t)
	s := simulate(t, 5, 5, 64, 3)
	setZone := func(h Health) {
		for i := 1; i < len(s.Nodes); i += s.zones {
			s.Nodes[i].Health = h
		}
	}
	for _, event := range []struct {
		name string
		do   func()
	}{
		{"5 nodes go from full replication to 3 replicas", func() {}},
		{"grow to 25 nodes", func() { s.join(20) }},
		{"grow to 99 nodes", func() { s.join(74) }},
		{"the 100th node joins", func() { s.join(1) }},
		{"one node dies", func() { s.Nodes[1].Health = Dead }},
		{"the rest of its zone dies", func() { setZone(Dead) }},
		{"the zone returns", func() { setZone(Up) }},
		{"5 replicas", func() { s.Replicas = 5 }},
	} {
		event.do()
		bound := s.fewestCopies()
		copies, rounds := s.settle()
		s.checkBalance()
		if copies > bound+1 { // the bound ignores zones
			t.Errorf("%s: %d copies, lower bound %d", event.name, copies, bound)
		}
		for id, g := range s.Groups {
			if s.zonesOf(s.live(g.Voters)) < s.Replicas {
				t.Errorf("%s: group %d is on %v", event.name, id, g.Voters)
			}
		}
		r, l := s.load()
		t.Logf("| %s | %d | %d | %d | %d-%d | %d-%d |", event.name, copies, bound, rounds, slices.Min(r), slices.Max(r), slices.Min(l), slices.Max(l))
	}
}
