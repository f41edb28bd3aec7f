package simulation

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

// plantedVariable selects the bug of a binary that has them all.
const plantedVariable = "PLANTED_BUG"

// plantedHistories is how many histories a bug may survive. One or two usually find it.
const plantedHistories = 20

// A detector is what must catch a planted bug: random histories or one test.
type detector struct {
	pkg     string // relative to the module root
	history string // the fixed choices of the histories
	test    string // the full name of a test or subtest; empty for histories
}

func byHistories(spec string) detector { return detector{history: spec} }

func byTest(pkg, name string) detector { return detector{pkg: pkg, test: name} }

func TestPlantedBugsAreCaught(t *testing.T) {
	writeOverlay(t)
	for _, bug := range plantedBugs {
		if bug.caught.test != "" && !declaresTest(t, bug.caught) {
			t.Errorf("%s: %s has no %s", bug.name, bug.caught.pkg, bug.caught.test)
		}
	}
	cluster.ReleaseOnly(t)
	t.Parallel()
	for _, bug := range plantedBugs {
		t.Run(bug.name, func(t *testing.T) {
			if bug.caught.test == "" {
				requireFailingHistory(t, bug)
			} else {
				requireFailingTest(t, bug)
			}
		})
	}
}

func plantedPatch() build.Patch {
	patch := build.Patch{Files: map[string]string{"raftfsm/internal/storage/later.go": plantedStorage}}
	for _, bug := range plantedBugs {
		for _, e := range bug.edits {
			dir := path.Dir(e.File)
			e.New = strings.ReplaceAll(e.New, "PLANTED", fmt.Sprintf("(plantedBug == %q)", bug.name))
			patch.Edits = append(patch.Edits, e)
			patch.Files[dir+"/planted.go"] = fmt.Sprintf("package %s\nimport \"os\"\nvar plantedBug = os.Getenv(%q)\n", path.Base(dir), plantedVariable)
		}
	}
	return patch
}

// declaresTest looks for a detector's test function in the source, which needs no compilation.
func declaresTest(t *testing.T, d detector) bool {
	function, _, _ := strings.Cut(d.test, "/")
	files, err := filepath.Glob(filepath.Join(build.Current(t).Root, d.pkg, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(source), "\nfunc "+function+"(") {
			return true
		}
	}
	return false
}

func requireFailingHistory(t *testing.T, bug plantedBug) {
	for seed := 1; seed <= plantedHistories; seed++ {
		spec := fmt.Sprintf("seed=%d %s %s", seed, plainCluster, bug.caught.history)
		result := runChild(t, spec, bug.name)
		if failures := result.lines(failurePrefix); len(failures) > 0 && !strings.HasPrefix(failures[0], nothingChecked) {
			t.Logf("history %d found it: %.200s", seed, failures[0])
			return
		}
		if result.err != nil {
			t.Fatalf("no checker has failed, but the history did:\n%s", result)
		}
	}
	t.Errorf("%d histories have passed", plantedHistories)
}

// requireFailingTest checks that the bug's test passes without it and fails with it. The exit status
// would not tell a pass from a test that never ran, or a failure from a binary that cannot start.
func requireFailingTest(t *testing.T, bug plantedBug) {
	name := bug.caught.test
	out, err := runTest(t, bug.caught, "")
	if err != nil || !strings.Contains(out, "--- PASS: "+name+" (") {
		t.Fatalf("%s does not pass without the bug (error: %v):\n%s", name, err, out)
	}
	out, err = runTest(t, bug.caught, bug.name)
	if !strings.Contains(out, "--- FAIL: "+name+" (") {
		t.Errorf("%s does not report the bug (error: %v):\n%s", name, err, out)
	}
}

// runTest runs a detector's test with the bug of that name, or with none.
func runTest(t *testing.T, d detector, bug string) (output string, err error) {
	pattern := "^" + strings.ReplaceAll(d.test, "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), patched.binary(t, d.pkg), "-test.run="+pattern, "-test.v", "-test.failfast", "-test.timeout=10m")
	cmd.Dir = filepath.Join(build.Current(t).Root, d.pkg)
	cmd.Env = append(cmd.Environ(), plantedVariable+"="+bug, "COORDD_ARTIFACTS="+t.TempDir())
	out, err := cmd.CombinedOutput()
	return string(out), err
}
