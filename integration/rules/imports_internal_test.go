package rules

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// internalLayers are the directories of internal that are no leaves.
var internalLayers = []string{"commands/machine", "internal/testing", "internal/tools"}

func TestImportsKeepTestSupportOutOfTheServer(t *testing.T) {
	files := sourceTree(t)
	for _, program := range []string{"cmd/coordd", "server", "client"} {
		for dir := range importedBy(files, program, nil) {
			if within(dir, "internal/testing") {
				t.Errorf("%s depends on %s", program, dir)
			}
		}
	}
}

// A leaf is in internal because several parts of the tree share it. One with a single user belongs to that user.
func TestImportsShareEveryLeaf(t *testing.T) {
	users := map[string]map[string]bool{} // the top-level directories that import each leaf
	files := sourceTree(t)
	for _, f := range files {
		isLayer := slices.ContainsFunc(internalLayers, func(layer string) bool { return within(f.dir(), layer) })
		if within(f.dir(), "internal") && !isLayer {
			users[f.dir()] = map[string]bool{}
		}
	}
	for _, f := range files {
		for _, spec := range f.tree.Imports {
			imported, _ := strconv.Unquote(spec.Path.Value)
			if of := users[strings.TrimPrefix(imported, module+"/")]; of != nil && !f.isTest() {
				of[top(f.dir())] = true
			}
		}
	}
	for leaf, of := range users {
		if len(of) < 2 {
			t.Errorf("only %q uses %s; move it there, or to one of %q", slices.Collect(maps.Keys(of)), leaf, internalLayers)
		}
	}
}
