//go:build linux

package main

import (
	"maps"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"coordd/integration/cluster"
	"coordd/integration/internal/build"
)

// Every sabotage, and the clock, still fit the source: what they change is there
// once, and what comes of it compiles.
func TestSabotagesApply(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles every sabotage")
	}
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range append([]sabotage{{name: "none"}}, sabotages...) {
		t.Run(s.name, func(t *testing.T) {
			clock := build.Current(t).ClockPatch()
			overlay, err := build.WriteOverlay(root, t.TempDir(), clock, s.patch())
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command("go", append([]string{"build", "-overlay", overlay}, changed(clock, s.patch())...)...)
			cmd.Dir = root
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// changed lists the packages that an overlay changes.
func changed(patches ...build.Patch) []string {
	packages := map[string]bool{}
	for _, p := range patches {
		for _, e := range p.Edits {
			packages["./"+path.Dir(e.File)] = true
		}
		for file := range p.Files {
			packages["./"+path.Dir(file)] = true
		}
	}
	return slices.Collect(maps.Keys(packages))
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
