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
