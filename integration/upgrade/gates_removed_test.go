package upgrade

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

// TestEveryGateIsNoticed removes in turn each gate of the latest release's feature version, and of the unreleased one.
// In the state machine, the replay at the previous version must then change, which would fail TestReplay. Elsewhere a
// test of the gate's own package must fail.
func TestEveryGateIsNoticed(t *testing.T) {
	cluster.ReleaseOnly(t)
	source, releases := build.Current(t), build.Releases()
	since := releases[len(releases)-1].FeatureVersion
	gates, patch := gatePatch(t, source.Root, packagesOf(t, source, "./cmd/coordd"), since)
	overlay, err := build.WriteOverlay(source.Root, t.TempDir(), patch)
	if err != nil {
		t.Fatal(err)
	}
	machine := packagesOf(t, source, "./commands/machine")
	logs, binary := allLogs(t, source.Root), buildReplay(t, source, wholeMachine, patch)
	before := map[int][]string{} // the replay with all gates, at the version before each
	for _, g := range gates {
		if before[g.version] == nil {
			before[g.version] = replay(t, logs, binary, fmt.Sprint("-feature=", g.version-1))
		}
	}
	if len(gates) == 0 {
		t.Errorf("found no gate of feature version %d", since)
	}
	for _, g := range gates {
		t.Run(g.String(), func(t *testing.T) {
			t.Parallel()
			if !slices.ContainsFunc(machine, func(p sourcePackage) bool { return p.dir() == path.Dir(g.file) }) {
				requireFailingTests(t, source, overlay, g)
			} else if !changesReplay(t, logs, binary, g, before[g.version]) {
				t.Errorf("no log reaches this gate at feature version %d: add one, or remove the gate if it has no effect", g.version-1)
			}
		})
	}
}

// changesReplay reports whether a replay without a gate differs from want. It stops at the first difference.
func changesReplay(t *testing.T, logs []replayLog, binary string, g gate, want []string) bool {
	cmd := replayCommand(t, logs, binary, fmt.Sprint("-feature=", g.version-1))
	cmd.Env = append(cmd.Env, gateVariable+"="+g.String())
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	lines := bufio.NewReader(out)
	for _, wanted := range want {
		line, _ := lines.ReadString('\n') // a crash shows as a difference
		if strings.TrimSuffix(line, "\n") != wanted {
			return true
		}
	}
	return false
}

// requireFailingTests checks that the tests of a gate's package pass with it, and fail without it.
func requireFailingTests(t *testing.T, source build.Source, overlay string, g gate) {
	run := func(removed string) ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-short", "-count=1", "-overlay", overlay, "./"+path.Dir(g.file))
		cmd.Dir, cmd.Env = source.Root, append(cmd.Environ(), gateVariable+"="+removed)
		return cmd.CombinedOutput()
	}
	if out, err := run(""); err != nil {
		t.Fatalf("the tests fail with all gates: %v\n%s", err, out)
	}
	if out, _ := run(g.String()); !bytes.Contains(out, []byte("--- FAIL: ")) {
		t.Errorf("no test of its package fails without this gate:\n%s", out)
	}
}

// sourcePackage is the output of go list.
type sourcePackage struct {
	ImportPath, Name string
	GoFiles          []string
}

func (p sourcePackage) dir() string { return strings.TrimPrefix(p.ImportPath, "coordd/") }

// packagesOf returns a package, and those of coordd that it imports, directly or not.
func packagesOf(t *testing.T, source build.Source, pkg string) (packages []sourcePackage) {
	cmd := exec.CommandContext(t.Context(), "go", "list", "-pgo=off", "-deps", "-json=ImportPath,Name,GoFiles", pkg)
	cmd.Dir = source.Root
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p sourcePackage
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(p.ImportPath, "coordd/") {
			packages = append(packages, p)
		}
	}
	return packages
}
