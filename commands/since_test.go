package commands_test

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

func TestACommandIsUnknownBeforeItsFeatureVersion(t *testing.T) {
	for since := store.FeatureV2; since <= store.LatestFeatureVersion; since++ {
		table := commands.NewTable(commands.Group{Name: "test", Specs: []commands.Spec{{
			Name: "novel", Arity: 1, Flags: commands.Write, SinceFeature: since, Since: "coordd", Summary: "Is new.",
			Data: func(*store.Tx, []string) resp.Reply { return resp.OK },
		}}})
		for version, want := range map[int]string{since - 1: "unknown command", since: "OK"} {
			e := commands.NewEngine(table, store.New(enginetest.Slot))
			e.SetFeatureVersion(version)
			if got := enginetest.Apply(e, 1, "NOVEL")[0]; !strings.Contains(got, want) {
				t.Errorf("a command of feature version %d, at %d: got %q, want %q", since, version, got, want)
			}
		}
	}
}
