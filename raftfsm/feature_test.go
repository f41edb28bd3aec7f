package raftfsm

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/raftfsm/internal/storage"
)

func waitForFeatureVersion(t *testing.T, nodes []*testNode, v int) {
	t.Helper()
	eventually(t, fmt.Sprint("all nodes are at feature version ", v), func() bool {
		return !slices.ContainsFunc(nodes, func(n *testNode) bool { return n.FeatureVersion() != v })
	})
}

func TestNewClusterStartsAtLatestFeatureVersion(t *testing.T) {
	if v := startCluster(t, 1, nil)[0].FeatureVersion(); v != LatestFeatureVersion {
		t.Errorf("feature version %d", v)
	}
}

func TestFeatureVersionWaitsForEveryNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, func(cfg *Config) { cfg.MaxFeatureVersion = featureV1 })
	nodes[0].SetMaxFeatureVersion(0)
	nodes[1].SetMaxFeatureVersion(0)
	last := nodes[2].self()
	expectHeld := func(why string) {
		t.Helper()
		nodes[0].waitForSurveys(t, 2)
		eventually(t, "the version is held because the last node "+why, func() bool {
			err := nodes[0].RequireFeatureVersion(t.Context(), featureV2)
			return strings.HasSuffix(fmt.Sprint(err), fmt.Sprintf("at version 1: node %s (%s) %s", last.ID, last.PeerAddr, why))
		})
	}
	expectHeld("has max-feature-version 1")
	nodes[2].stop()
	expectHeld("does not answer")

	cfg := nodes[2].cfg
	cfg.MaxFeatureVersion = 0
	nodes[2] = start(t, cfg)
	waitForFeatureVersion(t, nodes, LatestFeatureVersion)
	if err := nodes[0].RequireFeatureVersion(t.Context(), featureV2); err != nil {
		t.Error(err)
	}

	oldJoin, err := json.Marshal(Member{ID: storage.NewID(), PeerAddr: freeAddr(t)})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "a version 1 node is refused", func() bool {
		_, err := nodes[0].caller.Call(memberAddressee(last), verbJoin, oldJoin, patience)
		return strings.HasPrefix(fmt.Sprint(err), fmt.Sprint(refusal, "the cluster is at feature version ", LatestFeatureVersion))
	})
}

func TestEntryOfUnsupportedFeatureVersionIsRejected(t *testing.T) {
	e := entry{kind: featureEntry, value: LatestFeatureVersion + 1}
	if _, err := parseEntry(e.append(nil)); !strings.Contains(fmt.Sprint(err), "this binary supports") {
		t.Errorf("got %v", err)
	}
}

// From version 2 on, a step of the wall clocks must not move log time, on which TTLs run.
func TestRaiseFromVersion2KeepsLogTime(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1, func(cfg *Config) { withSkewedClock(cfg); cfg.MaxFeatureVersion = featureV2 })[0]
	n.skewClock(hourMillis)
	n.SetMaxFeatureVersion(0)
	waitForFeatureVersion(t, []*testNode{n}, LatestFeatureVersion)
	n.waitForClocks(t, 0, 1)
}

// Group 0 admits new nodes, and with a placement its leader cannot see the other groups' versions.
func TestPlacedGroupIsRaisedAfterTheMetaGroup(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, func(cfg *Config) { cfg.MaxFeatureVersion = featureV2 })
	n := nodes[0]
	placeOn(t, n, 2, n)
	awaitHosts(t, nodes, 2, n)
	n.SetMaxFeatureVersion(0)
	allows := surveyAnswer{report: report{Allowed: LatestFeatureVersion}}
	s := survey{n.id: allows, nodes[1].id: allows}
	for group, want := range map[uint32]int{MetaGroup: LatestFeatureVersion, 2: featureV2} {
		if got := n.Group(group).nextFeatureVersion(s); got != want {
			t.Errorf("group %d would be raised to version %d, want %d", group, got, want)
		}
	}
	nodes[1].SetMaxFeatureVersion(0)
	waitForFeatureVersion(t, nodes, LatestFeatureVersion)
}

func TestVersion3DoesNotWaitForALeaderlessGroup(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, nil)
	waitForFeatureVersion(t, nodes, LatestFeatureVersion)
	nodes[1].stop()
	nodes[0].Group(1).fsm.feature.Store(featureV2) // as if it had not replayed the raise yet
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // any wait fails
	if err := nodes[0].RequireFeatureVersion(ctx, featureV3); err != nil {
		t.Error(err)
	}
}

// A new replica starts at version 1 and replays the raises.
func TestNewReplicaDoesNotLowerTheFeatureVersion(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, nil)
	placeOn(t, nodes[0], 2, nodes[0])
	awaitHosts(t, nodes, 2, nodes[0])
	waitForFeatureVersion(t, nodes, LatestFeatureVersion)
	placeOn(t, nodes[0], 2, nodes[1])
	for deadline := time.Now().Add(patience); nodes[1].Group(2) == nil; time.Sleep(time.Millisecond) {
		if v := nodes[1].FeatureVersion(); v != LatestFeatureVersion {
			t.Fatalf("feature version %d while the replica catches up", v)
		}
		if time.Now().After(deadline) {
			t.Fatal("the replica did not move")
		}
	}
}
