package rules

import (
	"path"
	"slices"
	"strings"
	"testing"
)

// commandLayers lists the layers below the command table that each one may import.
var commandLayers = map[string][]string{
	"errs":         nil,
	"core":         {"rollback", "errs"},
	"glob":         nil,
	"handler":      {"errs", "core"},
	"rollback":     {"core"},
	"datatype":     {"errs", "core", "glob", "handler", "datatype"},
	"coordination": {"errs", "core", "glob", "handler", "coordination"},
}

// sharedLayers are the layers that are outside commands/internal, because the rest of the server uses them too.
var sharedLayers = []string{"commands/core", "commands/errs", "commands/glob"}

// commandLayer returns the layer of a directory, or "" if it is in none.
func commandLayer(dir string) string {
	if rest, ok := strings.CutPrefix(dir, "commands/internal/"); ok {
		return top(rest)
	}
	if slices.Contains(sharedLayers, dir) {
		return path.Base(dir)
	}
	return ""
}

// commandsInternalImport checks an import into or out of those layers; why
// is "" if it is allowed. If decided is false, the general rules apply.
func commandsInternalImport(from, imported string, test bool) (why string, decided bool) {
	to := strings.TrimPrefix(imported, module+"/")
	a, b := commandLayer(from), commandLayer(to)
	test = test || a == "enginetest"
	switch {
	case a == "" && (b == "" || slices.Contains(sharedLayers, to)):
		return "", false
	case !within(imported, module):
		return outsideImport(from, imported, test), true
	case a == "" && from != "commands" && from != "commands/commandtest":
		return "commands/internal is used through package commands", true
	case !test && b == "enginetest":
		return b + " is only for tests", true
	case !test && to == "commands":
		return "the table and engine import the handlers, not the reverse", true
	case !test && (to == "ring" || top(to) == "commands" && b == "" && to != "commands/trait"):
		return "a handler knows only its store", true
	case b == "":
		return ownImport("commands", to, test), true
	case test || a == "" || slices.Contains(commandLayers[a], b):
		return "", true
	}
	return a + " may not import " + b, true
}

func TestImportsOfCommandLayers(t *testing.T) {
	const in = "commands/internal/"
	for _, c := range []struct {
		from, to      string
		test, allowed bool
	}{
		{"commands", in + "datatype/sets", false, true},
		{"commands", in + "enginetest", false, false},
		{"commands", in + "enginetest", true, true},
		{"commands/script", in + "handler", false, false},
		{"commands/core", in + "handler", false, false},
		{"commands/core", "ring", false, false},
		{in + "datatype/zsets", in + "datatype/sets", false, true},
		{in + "datatype/lists", in + "coordination/queue", false, false},
		{in + "coordination/queue", in + "datatype/lists", false, false},
		{in + "coordination/lock", "commands", false, false},
		{in + "coordination/lock", "commands", true, true},
	} {
		why, decided := commandsInternalImport(c.from, module+"/"+c.to, c.test)
		if !decided || (why == "") != c.allowed {
			t.Errorf("%s imports %s (test: %v): got %q, want allowed = %v", c.from, c.to, c.test, why, c.allowed)
		}
	}
}
