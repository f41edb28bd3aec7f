package commands_test

import (
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/store"
)

func TestRefusalTextFollowsFeatureVersion(t *testing.T) {
	for version, want := range map[int]string{
		store.FeatureV1: "keys do not wander between servers one by one;",
		store.FeatureV2: "individual keys cannot be migrated;",
	} {
		e := enginetest.NewEngine()
		e.SetFeatureVersion(version)
		if got := enginetest.Apply(e, 1, "FENCE name 1 MIGRATE")[0]; !strings.Contains(got, want) {
			t.Errorf("version %d: got %q, want %q in it", version, got, want)
		}
	}
}

// A script can store these texts, so a replica that words one differently diverges.
func TestRefusalsOfFeatureV1NeverChange(t *testing.T) {
	const raft = "coordd replicates through Raft; add a node with coordd serve --join"
	for name, reason := range map[string]string{
		"FAILOVER":       "leaders are elected by Raft; SENTINEL FAILOVER with the master's name hands the first group to another node",
		"MIGRATE":        "keys do not wander between servers one by one; DUMP here and RESTORE there",
		"RESTORE-ASKING": "no slot is ever on its way from one node to another; RESTORE",

		"PSYNC": raft, "REPLCONF": raft, "REPLICAOF": raft, "SLAVEOF": raft, "SYNC": raft,
	} {
		e := enginetest.NewEngine()
		e.SetFeatureVersion(store.FeatureV1)
		want := "-ERR " + name + " is not offered: " + reason
		if got := enginetest.Apply(e, 1, "FENCE name 1 "+name)[0]; strings.TrimSpace(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
