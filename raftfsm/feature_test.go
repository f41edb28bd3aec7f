package raftfsm

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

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
	waitForFeatureVersion(t, nodes, featureV2)
	if err := nodes[0].RequireFeatureVersion(t.Context(), featureV2); err != nil {
		t.Error(err)
	}

	oldJoin, err := json.Marshal(Member{ID: storage.NewID(), PeerAddr: freeAddr(t)})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "a version 1 node is refused", func() bool {
		_, err := nodes[0].caller.Call(memberAddressee(last), verbJoin, oldJoin, patience)
		return strings.HasPrefix(fmt.Sprint(err), refusal+"the cluster is at feature version 2")
	})
}

func TestEntryOfUnsupportedFeatureVersionIsRejected(t *testing.T) {
	e := entry{kind: featureEntry, value: LatestFeatureVersion + 1}
	if _, err := parseEntry(e.append(nil)); !strings.Contains(fmt.Sprint(err), "feature version") {
		t.Errorf("got %v", err)
	}
}
