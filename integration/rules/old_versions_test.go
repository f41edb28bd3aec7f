package rules

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"coordd/internal/features"
)

// readsOldData lists the code that may name a feature version at which no node serves, besides the packages of apply.
var readsOldData = []string{
	"raftfsm/internal/fsm",                               // applies entries
	"raftfsm/internal/entry", "raftfsm/internal/storage", // stored formats
	"raftfsm/internal/offline", "server/internal/offline", // check, recover and restore
}

var (
	versionInName = regexp.MustCompile(`(?:^v|[a-z]V|^V|[vV]ersion)(\d)$`)
	versionInText = regexp.MustCompile(`(?i)feature version (\d+)`)
)

// oldVersions returns where a file names a feature version below the oldest that a node serves: in an identifier, or in
// a string. The version that added a command is part of its row, which apply needs.
func oldVersions(f sourceFile) (faults []string) {
	ast.Inspect(f.tree, func(node ast.Node) bool {
		var match []string
		switch n := node.(type) {
		case *ast.KeyValueExpr:
			key, _ := n.Key.(*ast.Ident)
			return key == nil || key.Name != "SinceFeature"
		case *ast.Ident:
			match = versionInName.FindStringSubmatch(n.Name)
		case *ast.BasicLit:
			match = versionInText.FindStringSubmatch(n.Value)
		}
		if match != nil {
			if version, _ := strconv.Atoi(match[1]); version < features.Oldest {
				faults = append(faults, fmt.Sprintf("%s:%d names feature version %d, at which no node serves", f.path, f.line(node), version))
			}
		}
		return true
	})
	return faults
}

func TestForbiddenOldVersions(t *testing.T) {
	files := sourceTree(t)
	inApply := applyPackages(files)
	for _, f := range files {
		isTestCode := f.isTest() || withinAny(f.dir(), testSupport) || slices.Contains([]string{"integration", "bench"}, top(f.dir()))
		if isTestCode || inApply[f.dir()] || withinAny(f.dir(), readsOldData) {
			continue
		}
		for _, fault := range oldVersions(f) {
			t.Error(fault)
		}
	}
}

func TestForbiddenOldVersionsFindsEachKind(t *testing.T) {
	for code, want := range map[string]int{
		`var ok = v >= features.V8`:                 1,
		`var ok = v >= features.V9`:                 0,
		`func hasV2() bool { return t.v4 }`:         2,
		`type Version3 struct{}`:                    1,
		`var text = "it needs feature version 7"`:   1,
		`var text = "it needs feature version 10"`:  0,
		`var row = Spec{SinceFeature: features.V2}`: 0,
		`var ip, proto = addr.IPv4(), resp.RESP3`:   0,
	} {
		if got := oldVersions(parseSource(t, "server/a.go", []byte("package server; "+code))); len(got) != want {
			t.Errorf("%s: got %q, want %d faults", code, got, want)
		}
	}
}
