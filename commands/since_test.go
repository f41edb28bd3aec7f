package commands_test

import (
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

var releasedFlags = map[int]commands.Flags{store.FeatureV2: core.SinceV2, store.FeatureV3: core.SinceV3, store.FeatureV7: core.SinceV7}

func TestACommandIsUnknownBeforeItsFeatureVersion(t *testing.T) {
	check := func(since int, novel commands.Spec) {
		novel.Name, novel.Arity, novel.Since, novel.Summary = "novel", 1, "coordd", "Is new."
		novel.Data = func(*store.Tx, []string) resp.Reply { return resp.OK }
		table := commands.NewTable(commands.Group{Name: "test", Specs: []commands.Spec{novel}})
		for version, want := range map[int]string{since - 1: "unknown command", since: "OK"} {
			e := commands.NewEngine(table, store.New(enginetest.Slot))
			e.SetFeatureVersion(version)
			if got := enginetest.Apply(e, 1, "NOVEL")[0]; !strings.Contains(got, want) {
				t.Errorf("a command of feature version %d with flags %b, at %d: got %q, want %q", since, novel.Flags, version, got, want)
			}
		}
	}
	for since := store.FeatureV2; since <= store.LatestFeatureVersion; since++ {
		check(since, commands.Spec{Flags: commands.Write, SinceFeature: since})
	}
	for since, flag := range releasedFlags {
		check(since, commands.Spec{Flags: commands.Write | flag})
	}
}

// Programs read the flags too.
func TestRowsShowTheReleasedFlagOfTheirFeatureVersion(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	rows := slices.Concat(table.All(), table.Internal())
	for _, group := range commands.DataGroups() {
		for i := range group.Specs {
			rows = append(rows, &group.Specs[i])
		}
	}
	for _, spec := range rows {
		got := spec.Flags & (core.SinceV2 | core.SinceV3 | core.SinceV7)
		if want := releasedFlags[spec.FeatureVersion()]; got != want {
			t.Errorf("%s of feature version %d has the flags %b, want %b", spec.Name, spec.FeatureVersion(), got, want)
		}
	}
}
