package tools

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"coordd/internal/testing/short"
)

// runSteps runs a script that has sourced steps.sh in dir, and keeps its artifacts there.
func runSteps(t *testing.T, dir, script string) (string, error) {
	t.Helper()
	steps, err := filepath.Abs("steps.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", "-c", `. "$0"; `+script, steps)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "COORDD_ARTIFACTS=artifacts")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// requireKept returns the end of a failed run's output, after the path of a file that must contain text.
func requireKept(t *testing.T, out, text string) (end string) {
	t.Helper()
	found := regexp.MustCompile(`(?s)failed; its output is in ([^\n]+)\n(.*)`).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("the output names no file:\n%s", out)
	}
	if kept, err := os.ReadFile(found[1]); !strings.Contains(string(kept), text) {
		t.Errorf("%s lacks %q (error: %v):\n%s", found[1], text, err, kept)
	}
	return found[2]
}

func TestPassedStepsLeaveNoFiles(t *testing.T) {
	dir := t.TempDir()
	if out, err := runSteps(t, dir, "step first true; finish"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "artifacts")); err != nil || len(left) > 0 {
		t.Errorf("the run has left %v (error: %v)", left, err)
	}
}

func TestAFailedStepInTheBackgroundFailsTheRun(t *testing.T) {
	out, err := runSteps(t, t.TempDir(), "step first sh -c 'echo the cause; false' & wait; step second true; finish")
	if err == nil || !strings.Contains(out, " s: second\n") {
		t.Errorf("the run must go on, and then fail (error: %v):\n%s", err, out)
	}
	requireKept(t, out, "the cause")
}

func TestAFailedRunEndsWithTheNamesOfItsFailures(t *testing.T) {
	short.Skip(t)
	module := fstest.MapFS{"go.mod": {Data: []byte("module m\ngo 1.26\n")}}
	for name, code := range map[string]string{
		"broken":  `func TestA(t *testing.T) { undefined() }`,
		"crashes": `func TestB(t *testing.T) { go func() { panic("aside") }(); select {} }`,
		"exits":   `func TestMain(m *testing.M) { os.Exit(1) }`,
		"fails":   `func TestC(t *testing.T) { t.Run("part", func(t *testing.T) { t.Error("the cause") }) }`,
		"hangs":   `func init() { os.Args = append(os.Args, "-test.timeout=1s") }; func TestD(t *testing.T) { select {} }`,
		"panics":  `func TestE(t *testing.T) { panic("here") }`,
		"passes":  `func TestF(t *testing.T) {}`,
	} {
		module[name+"/a_test.go"] = &fstest.MapFile{Data: []byte(`package a; import ("os"; "testing"); var _ = os.Args; ` + code)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, module); err != nil {
		t.Fatal(err)
	}
	out, err := runSteps(t, dir, "step tests go test -vet=off ./...; finish")
	if err == nil {
		t.Error("the run has passed")
	}
	const want = `FAILED: m/broken [build failed]
FAILED: m/crashes TestB (panic: aside)
FAILED: m/exits (outside of a test)
FAILED: m/fails TestC
FAILED: m/fails TestC/part
FAILED: m/hangs TestD (timed out)
FAILED: m/panics TestE
FAILED: m/panics TestE (panic: here [recovered, repanicked])
`
	if got := requireKept(t, out, "the cause"); got != want {
		t.Errorf("the run ends with:\n%swant:\n%s", got, want)
	}
}
