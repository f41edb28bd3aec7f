package raftfsm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/bootstrap"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
)

func waitForFeatureVersion(t *testing.T, nodes []*testNode, v int) {
	t.Helper()
	testwait.Until(t, fmt.Sprint("all nodes are at feature version ", v), func() bool {
		return !slices.ContainsFunc(nodes, func(n *testNode) bool { return n.FeatureVersion() != v })
	})
}

func TestNewClusterStartsAtLatestFeatureVersion(t *testing.T) {
	short.Keep(t)
	if v := startCluster(t, 1, nil)[0].FeatureVersion(); v != features.Latest {
		t.Errorf("feature version %d", v)
	}
}

func TestFeatureVersionWaitsForEveryNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, func(cfg *Config) { cfg.MaxFeatureVersion = features.Oldest })
	nodes[0].SetMaxFeatureVersion(0)
	nodes[1].SetMaxFeatureVersion(0)
	last := nodes[2].self
	expectHeld := func(why string) {
		t.Helper()
		nodes[0].waitForSurveys(t, 2)
		testwait.Until(t, "the version is held because the last node "+why, func() bool {
			err := nodes[0].RequireFeatureVersion(t.Context(), features.Latest)
			return strings.HasSuffix(fmt.Sprint(err), fmt.Sprintf("at version %d: node %s (%s) %s", features.Oldest, last.ID, last.PeerAddr, why))
		})
	}
	expectHeld(fmt.Sprint("has max-feature-version ", features.Oldest))
	nodes[2].stop()
	expectHeld("does not answer")

	cfg := nodes[2].cfg
	cfg.MaxFeatureVersion = 0
	nodes[2] = start(t, cfg)
	waitForFeatureVersion(t, nodes, features.Latest)
	if err := nodes[0].RequireFeatureVersion(t.Context(), features.Latest); err != nil {
		t.Error(err)
	}

	oldJoin, err := json.Marshal(Member{ID: storage.NewID(), PeerAddr: freeAddr(t)})
	if err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "a version 1 node is refused", func() bool {
		_, err := nodes[0].peers.Call(last, rpc.Join, oldJoin, patience)
		return strings.HasPrefix(fmt.Sprint(err), fmt.Sprint(bootstrap.Refused, "the cluster is at feature version ", features.Latest))
	})
}

// A step of the wall clocks must not move log time, on which TTLs run.
func TestRestartedNodeKnowsTheFeatureVersionWithoutALeader(t *testing.T) {
	t.Parallel()
	for _, version := range []int{features.Oldest, features.Latest} {
		nodes := startCluster(t, 3, func(cfg *Config) { cfg.MaxFeatureVersion = version })
		waitForFeatureVersion(t, nodes, version)
		for _, n := range nodes {
			n.stop()
		}
		cfg := nodes[0].cfg
		cfg.MaxFeatureVersion = 0
		n := start(t, cfg)
		if applied := n.Group(MetaGroup).FeatureVersion(); applied == version {
			t.Fatalf("group 0 has applied feature version %d, so the test shows nothing", applied)
		}
		if lowest, highest := n.FeatureVersion(), n.ClusterFeatureVersion(); lowest != version || highest != version {
			t.Errorf("got feature versions %d to %d, want %d", lowest, highest, version)
		}
	}
}

func TestARaiseThatWasNotCommittedIsForgotten(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, func(cfg *Config) { cfg.MaxFeatureVersion = features.Oldest })
	at := leaderOf(t, nodes, MetaGroup)
	leader, followers := nodes[at], slices.Concat(nodes[:at], nodes[at+1:])
	followers[0].stop()
	followers[1].stop()
	leader.stop() // last, so that no other log has a further entry of its term
	n := start(t, leader.cfg)
	appendRaise(t, n.Group(MetaGroup).replica.Log)
	n.stop()

	n = start(t, leader.cfg)
	expected, committed := n.ClusterFeatureVersion(), n.CommittedFeatureVersion()
	if expected != features.Latest || committed != features.Oldest {
		t.Errorf("without a leader it expects version %d, and takes %d for committed", expected, committed)
	}
	n.stop()

	others := []*testNode{start(t, followers[0].cfg), start(t, followers[1].cfg)}
	testwait.Until(t, "the others have a leader", others[0].Group(MetaGroup).replica.Loaded)
	n = start(t, leader.cfg)
	testwait.Until(t, "the raise is forgotten", func() bool { return n.ClusterFeatureVersion() == features.Oldest })
}

// appendRaise adds an entry to a log that no leader is writing to.
func appendRaise(t *testing.T, log *storage.Log) {
	t.Helper()
	var last raft.Log
	index, err := log.LastIndex()
	if err == nil {
		err = log.GetLog(index, &last)
	}
	if err != nil {
		t.Fatal(err)
	}
	raise := entry.Entry{Kind: entry.Feature, Value: features.Latest}
	if err := log.StoreLog(&raft.Log{Index: index + 1, Term: last.Term, Type: raft.LogCommand, Data: raise.Encode()}); err != nil {
		t.Fatal(err)
	}
}

func TestRaiseKeepsLogTime(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1, func(cfg *Config) { withSkewedClock(cfg); cfg.MaxFeatureVersion = features.Oldest })[0]
	n.skewClock(hourMillis)
	n.SetMaxFeatureVersion(0)
	waitForFeatureVersion(t, []*testNode{n}, features.Latest)
	n.waitForClocks(t, 0, 1)
}

// Group 0 admits new nodes, and with a placement its leader cannot see the other groups' versions.
func TestPlacedGroupIsRaisedAfterTheMetaGroup(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, func(cfg *Config) { cfg.MaxFeatureVersion = features.Oldest })
	n := nodes[0]
	placeOn(t, n, 2, n)
	awaitHosts(t, nodes, 2, n)
	n.SetMaxFeatureVersion(0)
	allows := monitor.Answer{Report: monitor.Report{Allowed: features.Latest}}
	s := monitor.Survey{n.ID(): allows, nodes[1].ID(): allows}
	for group, want := range map[uint32]int{MetaGroup: features.Latest, 2: features.Oldest} {
		if got := n.versions.Next(group, s); got != want {
			t.Errorf("group %d would be raised to version %d, want %d", group, got, want)
		}
	}
	nodes[1].SetMaxFeatureVersion(0)
	waitForFeatureVersion(t, nodes, features.Latest)
}

// A new replica starts at version 1 and replays the raises.
func TestNewReplicaDoesNotLowerTheFeatureVersion(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, nil)
	placeOn(t, nodes[0], 2, nodes[0])
	awaitHosts(t, nodes, 2, nodes[0])
	waitForFeatureVersion(t, nodes, features.Latest)
	placeOn(t, nodes[0], 2, nodes[1])
	for deadline := time.Now().Add(patience); nodes[1].Group(2) == nil; time.Sleep(time.Millisecond) {
		if v := nodes[1].FeatureVersion(); v != features.Latest {
			t.Fatalf("feature version %d while the replica catches up", v)
		}
		if time.Now().After(deadline) {
			t.Fatal("the replica did not move")
		}
	}
}
