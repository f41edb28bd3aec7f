//go:build linux

package main

import (
	"strings"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/internal/build"
)

// Each edit of a sabotage, and of the clock patch, matches the source exactly once.
func TestSabotagesApply(t *testing.T) {
	source := build.Current(t)
	for _, s := range sabotages {
		if _, err := build.WriteOverlay(source.Root, t.TempDir(), source.ClockPatch(), s.patch()); err != nil {
			t.Errorf("%s: %v", s.name, err)
		}
	}
}

func TestSabotagesAreCaught(t *testing.T) {
	cluster.ReleaseOnly(t)
	source := build.Current(t)
	for _, s := range sabotages {
		t.Run(s.name, func(t *testing.T) {
			source.Build(t, source.ClockPatch(), s.patch()) // a compile error must not count as a catch
			c, err := parse(append(strings.Fields(s.run), "--sabotage", s.name, "--minutes", "10"))
			if err != nil {
				t.Fatal(err)
			}
			t.Setenv("COORDD_ARTIFACTS", t.TempDir())
			p := cluster.NewProgram(s.name)
			if p.Run(func() { torture(p, c, &report{}) }); !p.Failed() {
				t.Fatal("torture passed")
			}
			t.Logf("caught by: %.300s", p.Errors()[0])
		})
	}
}

// What cannot be changed is said so.
func TestOverlayRefuses(t *testing.T) {
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	for what, e := range map[string]build.Edit{
		"has 0 matches":   {File: "go.mod", Old: "no such text"},
		"no such file":    {File: "none.go", Old: "x"},
		"matches, want 1": {File: "go.mod", Old: "github.com"},
	} {
		if _, err := build.WriteOverlay(root, t.TempDir(), build.Patch{Edits: []build.Edit{e}}); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
