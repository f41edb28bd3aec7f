package commands_test

import (
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

func TestACommandIsUnknownBeforeItsFeatureVersion(t *testing.T) {
	for since := features.V2; since <= features.Latest; since++ {
		table := commands.NewTable(core.Group{Name: "test", Specs: []core.Spec{{
			Name: "novel", Arity: 1, Flags: core.Write, SinceFeature: since, Since: "coordd", Summary: "Is new.",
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
