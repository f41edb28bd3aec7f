// Package commandtest has cluster topologies and other helpers for the tests of the command packages.
package commandtest

import (
	"time"

	"coordd/ring"
)

// The IDs of the nodes in the topologies.
const (
	NodeA = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	NodeB = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
	NodeC = "cccccccccccccccccccccccccccccccccccccccc"
)

// OneNode is a cluster of NodeA alone.
func OneNode() ring.Topology {
	return ring.Topology{
		Epoch: 7, Self: NodeA,
		Nodes:  []ring.Node{{ID: NodeA, ClientAddr: "10.0.0.1:6379", PeerAddr: "10.0.0.1:16379"}},
		Groups: []ring.GroupInfo{{ID: 1, LeaderID: NodeA, Voters: []string{NodeA}}},
		Ring:   ring.New(1),
	}
}

// ThreeNodes is a cluster as NodeB sees it, with one data group for each leader.
func ThreeNodes(leaders ...string) ring.Topology {
	t := ring.Topology{
		Epoch: 9, Self: NodeB,
		Nodes: []ring.Node{
			{ID: NodeA, ClientAddr: "10.0.0.1:6379", PeerAddr: "10.0.0.1:16379", Silent: 200 * time.Millisecond},
			{ID: NodeB, ClientAddr: "10.0.0.2:6380", PeerAddr: "10.0.0.2:16380"},
			{ID: NodeC, ClientAddr: "10.0.0.3:6381", PeerAddr: "10.0.0.3:16381", Silent: 300 * time.Millisecond},
		},
		Ring: ring.New(len(leaders)),
	}
	for i, leader := range leaders {
		t.Groups = append(t.Groups, ring.GroupInfo{ID: i + 1, LeaderID: leader, Voters: []string{NodeA, NodeB, NodeC}})
	}
	return t
}

// CutOff is ThreeNodes without leaders, after NodeA and NodeC have been silent for a time.
func CutOff(groups int, lastMaster string, silent time.Duration) ring.Topology {
	t := ThreeNodes(make([]string, groups)...)
	t.Groups = append(t.Groups, ring.GroupInfo{ID: 0, Voters: []string{NodeA, NodeB, NodeC}})
	t.Nodes[0].Silent, t.Nodes[2].Silent, t.LastMaster = silent, silent, lastMaster
	return t
}
