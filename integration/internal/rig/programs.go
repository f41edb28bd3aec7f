package rig

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// ScriptWithin is the longest that a program that a test runs may take.
const ScriptWithin = 3 * time.Minute

// MustRun returns the output of a program, and ends the test if the program fails.
func MustRun(t *testing.T, spec cluster.Spec) string {
	t.Helper()
	out, diag, code, err := cluster.Run(spec, "", ScriptWithin)
	if err != nil || code != 0 {
		t.Fatalf("%s %s: exit code %d, %v\n%s%s", spec.Path, strings.Join(spec.Args, " "), code, err, out, diag)
	}
	return out
}

// InstallNodeModules runs "npm ci" in dir unless that has been done, and returns why it failed, or "".
func InstallNodeModules(dir string) (diag string) {
	if _, err := os.Stat(filepath.Join(dir, "node_modules", ".package-lock.json")); err == nil {
		return ""
	}
	npm := cluster.Spec{Name: "npm", Path: "npm", Args: []string{"ci", "--ignore-scripts", "--no-audit", "--no-fund"}, Dir: dir}
	out, diag, code, err := cluster.Run(npm, "", 5*time.Minute)
	if err != nil || code != 0 {
		return "npm ci failed: " + out + diag
	}
	return ""
}
