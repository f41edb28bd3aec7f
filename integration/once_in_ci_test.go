package integration

import (
	"go/ast"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// verboseOutput is what a test binary prints with -test.v. Only TestWhole and ExampleWhole pass in full.
const verboseOutput = `=== RUN   TestWhole
=== PAUSE TestWhole
=== RUN   TestShortened
=== PAUSE TestShortened
=== RUN   TestProperty
=== RUN   TestProperty/small
    a_test.go:1: [rapid] OK, passed 20 tests (1ms)
--- PASS: TestProperty (0.00s)
    --- PASS: TestProperty/small (0.00s)
=== RUN   TestWithRedis
    a_test.go:2: NOT COMPARED with a real Redis
--- PASS: TestWithRedis (0.00s)
=== RUN   TestSkipped
--- SKIP: TestSkipped (0.00s)
=== RUN   TestPartlySkipped
=== RUN   TestPartlySkipped/slow
--- PASS: TestPartlySkipped (0.00s)
    --- SKIP: TestPartlySkipped/slow (0.00s)
=== RUN   TestFailed
    a_test.go:3: the cause
--- FAIL: TestFailed (0.00s)
=== CONT  TestShortened
=== CONT  TestWhole
=== NAME  TestShortened
    a_test.go:4: SHORTENED by -short
--- PASS: TestShortened (0.00s)
--- PASS: TestWhole (0.00s)
=== RUN   ExampleWhole
--- PASS: ExampleWhole (0.00s)
`

func TestCISkipsOnlyTestsThatHavePassedInFull(t *testing.T) {
	passed, pkg := t.TempDir(), t.TempDir()
	once := func(dir string, args ...string) (string, error) {
		cmd := exec.Command(filepath.Join(moduleRoot(t), "internal/tools/once.sh"), args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "COORDD_PASSED="+passed)
		out, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	binary := filepath.Join(pkg, "a.test")
	if err := os.WriteFile(binary, []byte("#!/bin/sh\ncat <<'END'\n"+verboseOutput+"END\nexit 1\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := once(pkg, "record", binary); err == nil || !strings.Contains(out, "the cause\n--- FAIL: TestFailed") {
		t.Errorf("the failure is hidden: %v\n%s", err, out)
	}
	for dir, want := range map[string]string{pkg: "-test.skip=^(ExampleWhole|TestWhole)$ -flag", t.TempDir(): "-flag"} {
		if got, err := once(dir, "skip", "echo", "-flag"); err != nil || got != want {
			t.Errorf("got the flags %q (%v), want %q", got, err, want)
		}
	}
}

// mayAskForShort are the directories that "make test" does not run, and the helpers that log what they leave out.
var mayAskForShort = []string{"bench/", "examples/", "internal/testing/", "commands/transcript/redis.go"}

// A test that silently did less under -short would never run in full in CI.
func TestTidyShortRunsSaySo(t *testing.T) {
	for _, f := range sourceTree(t) {
		isExempt := slices.ContainsFunc(mayAskForShort, func(prefix string) bool { return strings.HasPrefix(f.path, prefix) })
		if isExempt || strings.HasPrefix(f.dir(), "integration/") {
			continue
		}
		ast.Inspect(f.tree, func(node ast.Node) bool {
			if branch, ok := node.(*ast.IfStmt); ok && skips(branch.Body) {
				return false
			}
			if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == "Short" && isIdent(selector.X, "testing") {
				t.Errorf("%s:%d: skip the test, or call short.Run", f.path, f.line(node))
			}
			return true
		})
	}
}

func skips(block *ast.BlockStmt) bool {
	for node := range ast.Preorder(block) {
		if selector, ok := node.(*ast.SelectorExpr); ok && strings.HasPrefix(selector.Sel.Name, "Skip") {
			return true
		}
	}
	return false
}

func isIdent(e ast.Expr, name string) bool {
	ident, ok := e.(*ast.Ident)
	return ok && ident.Name == name
}
