package cluster

import (
	"testing"

	"coordd/commands/core"
	"coordd/ring"
)

func TestMasterOfSeveralGroupsHasNoReplicasInSlots(t *testing.T) {
	topology := ring.Topology{Self: "a", Ring: ring.New(3), Nodes: []ring.Node{{ID: "a"}, {ID: "b"}, {ID: "c"}}}
	for id, leader := range []string{"b", "a", "a", "b"} {
		topology.Groups = append(topology.Groups, ring.GroupInfo{ID: id, LeaderID: leader, Voters: []string{"a", "b", "c"}})
	}
	c := &cluster{Config{PerMaster: true, Topology: func(bool) ring.Topology { return topology }}}
	for _, row := range c.slots(core.NewClient(core.ClientConfig{}), nil).Elems {
		master, replicas := row.Elems[2].Elems[2].Str, len(row.Elems[3:])
		if want := map[string]int{"a": 0, "b": 1}[master]; replicas != want {
			t.Fatalf("master %s has %d replicas, want %d", master, replicas, want)
		}
	}
}

func TestRolesFollowPlacement(t *testing.T) {
	topology := three(idA, idB, idC)
	topology.Ring = topology.Ring.Assign(topology.Ring.SlotsOf(2), 1) // B leads only a group without slots
	topology.Groups[0].Voters = []string{idA}
	if master := rolesIn(topology, false).masterOf(idB); master != idC {
		t.Errorf("B belongs to %s, but holds only the slots of C", master)
	}
}
