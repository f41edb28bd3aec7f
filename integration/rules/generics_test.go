package rules

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
)

// Go compiles all methods of a generic type in each package that can reach the type, even through
// unexported fields. Behind a type as common as store.Tx, that multiplies the build time.
func TestGenericsAreNotCompiledEverywhere(t *testing.T) {
	short.Skip(t)
	const (
		manyPackages = 20
		maxFunctions = 30 // dict.Pair.Name alone has two per value type
	)
	run := func(args ...string) string {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Stderr = rig.Path(t), t.Output()
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go %s: %v", args[0], err)
		}
		return string(out)
	}
	objects := strings.Fields(run("list", "-deps", "-export", "-f", "{{if and .Module .Module.Main}}{{.Export}}{{end}}", "./server"))
	copies := map[string]int{}
	var repeated []string
	// "go tool nm" would ignore GOFLAGS, and compile the standard library again.
	for line := range strings.Lines(run(append([]string{"run", "cmd/nm"}, objects...)...)) {
		_, name, _ := strings.Cut(line, " T ")
		// The standard library's, such as those of atomic.Pointer, are tiny.
		if !strings.HasPrefix(name, "coordd/") && !strings.HasPrefix(name, "github.com/") || !strings.Contains(name, "[") {
			continue
		}
		copies[name]++
		if copies[name] == manyPackages {
			repeated = append(repeated, name)
		}
	}
	if len(copies) == 0 {
		t.Fatal("nm lists no generic function")
	}
	if len(repeated) > maxFunctions {
		slices.Sort(repeated)
		t.Errorf("%d generic functions are each compiled in %d or more packages. Turn methods into functions, or hide the type behind an interface:\n%.4000s",
			len(repeated), manyPackages, strings.Join(repeated, ""))
	}
}
