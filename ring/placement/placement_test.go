package placement

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"coordd/internal/testing/short"
)

// forRandomClusters runs f on settled clusters.
func forRandomClusters(t *testing.T, maxZones int, f func(*simulation, *rand.Rand)) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			s := simulate(t, 1+r.IntN(9), 1+r.IntN(maxZones), 1+r.IntN(14), 1+r.IntN(5))
			if copies, _ := s.settle(); copies > 0 {
				t.Fatalf("leaving full replication took %d copies", copies)
			}
			f(s, r)
		})
	}
}

func (s *simulation) disturb(r *rand.Rand) {
	switch node := &s.Nodes[r.IntN(len(s.Nodes))]; r.IntN(8) {
	case 0:
		s.join(1)
	case 1:
		s.Replicas = r.IntN(6)
	case 2:
		s.Groups = append(s.Groups, Group{New: true, Empty: true})
	case 3:
		s.Groups[r.IntN(len(s.Groups))].Idle = r.IntN(2) == 0
	case 4:
		node.Drained = !node.Drained
	default:
		node.Health = Health(r.IntN(3))
	}
	s.Nodes[0].Health = Up // the node that plans
}

func TestConvergesAfterRandomEvents(t *testing.T) {
	short.Skip(t)
	forRandomClusters(t, 4, func(s *simulation, r *rand.Rand) {
		for range 25 {
			s.disturb(r)
			s.step(func() bool { return r.IntN(3) == 0 })
		}
		if !reflect.DeepEqual(Plan(s.Cluster), Plan(s.Cluster)) {
			s.t.Fatal("the same input gave two plans")
		}
		s.settle()
		for i := range s.Nodes {
			s.Nodes[i].Health, s.Nodes[i].Drained = Up, false
		}
		s.settle()
		want := len(s.Nodes)
		if s.Replicas > 0 {
			want = min(want, s.Replicas)
			if voters := len(s.Groups[0].Voters); voters > 5 || voters < want {
				s.t.Fatalf("the registry has %d voters", voters)
			}
		}
		for _, g := range s.Groups[1:] {
			if g.Idle {
				if !slices.Equal(slices.Sorted(slices.Values(g.Voters)), slices.Sorted(slices.Values(s.Groups[0].Voters))) {
					s.t.Fatalf("idle group %+v, want it on the registry's voters %v", g, s.Groups[0].Voters)
				}
			} else if len(g.Voters) != want || s.zonesOf(g.Voters) != min(want, s.zones) {
				s.t.Fatalf("%+v, want %d voters spread over %d zones", g, want, s.zones)
			}
		}
		if s.zones == 1 {
			s.checkBalance()
		}
	})
}

func TestJoinCopiesTheMinimum(t *testing.T) {
	forRandomClusters(t, 1, func(s *simulation, r *rand.Rand) {
		s.join(s.Replicas + r.IntN(2))
		want, master := s.fewestCopies(), s.Groups[masterGroup].Leader
		if copies, _ := s.settle(); copies != want {
			s.t.Errorf("%d copies, want %d", copies, want)
		}
		if s.Groups[masterGroup].Leader != master {
			s.t.Error("the Sentinel master changed")
		}
		s.checkBalance()
	})
}

func TestRestartAndDrainMoveOnlyLeaders(t *testing.T) {
	forRandomClusters(t, 4, func(s *simulation, r *rand.Rand) {
		node, before := &s.Nodes[r.IntN(len(s.Nodes))], slices.Clone(s.Groups)
		if node.Drained = r.IntN(2) == 0 && s.Replicas > 1; !node.Drained {
			node.Health = Down
		}
		s.settle()
		for id, g := range s.Groups {
			if !slices.Equal(g.Nodes, before[id].Nodes) || g.Preferred == node.ID {
				s.t.Errorf("%+v changed %+v to %+v", *node, before[id], g)
			}
		}
	})
}

func TestDeadNodeIsReplacedIfPossible(t *testing.T) {
	forRandomClusters(t, 4, func(s *simulation, r *rand.Rand) {
		s.Nodes[r.IntN(len(s.Nodes))].Health = Dead
		s.settle()
		for _, g := range s.Groups[1:] {
			if len(g.Voters) != min(s.Replicas, len(s.Nodes)) || s.Replicas >= 3 && len(s.live(g.Voters)) != min(s.Replicas, len(s.Nodes)-1) {
				s.t.Errorf("%d replicas on %v: %+v", s.Replicas, s.Nodes, g)
			}
		}
	})
}

func TestRegistrySurvivesAZone(t *testing.T) {
	for nodes, want := range map[int]int{3: 3, 4: 3, 5: 5, 9: 5} {
		s := simulate(t, nodes, 3, 1, 3)
		if s.settle(); len(s.Groups[0].Voters) != want || s.zonesOf(s.Groups[0].Voters) != 3 {
			t.Errorf("%d nodes: voters %v", nodes, s.Groups[0].Voters)
		}
	}
}

func TestDegradedGroupKeepsItsLiveVoters(t *testing.T) {
	s := simulate(t, 3, 1, 8, 3)
	s.settle()
	s.Nodes[2].Health = Down
	live := s.live(nil)
	s.join(1)
	s.settle()
	for id, g := range s.Groups {
		if len(minus(live, g.Voters)) > 0 {
			t.Errorf("group %d moved to %v", id, g.Voters)
		}
	}
}

// A leader that is not assigned hands over. A plan that followed it would chase the handovers for ever.
func TestLeaderChangeDoesNotReverseAMove(t *testing.T) {
	for nodes := 2; nodes <= 6; nodes++ {
		for groups := 1; groups <= 6; groups++ {
			for replicas := 1; replicas < nodes; replicas++ {
				s := simulate(t, nodes, 1, groups, replicas)
				s.step(func() bool { return false })
				for id := range s.Groups {
					g := &s.Groups[id]
					for _, g.Leader = range g.Voters {
						if next := Plan(s.Cluster)[id].Nodes; !slices.Equal(next, g.Nodes) {
							t.Fatalf("%d nodes, %d groups: group %d, %+v, is reassigned to %v", nodes, groups, id, *g, next)
						}
					}
				}
			}
		}
	}
}
