package build

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/testrig/cluster"
)

func TestReleaseMissingFromHistory(t *testing.T) {
	if testing.Short() {
		t.Skip("needs git")
	}
	repository := t.TempDir()
	if out, err := exec.Command("git", "init", repository).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	err := Releases()[0].extract(repository, filepath.Join(t.TempDir(), "source"))
	if err == nil || !strings.Contains(err.Error(), "git fetch --unshallow") {
		t.Fatalf("got %v, want advice for shallow clones", err)
	}
}

func TestReleaseFromAnotherUsersCheckout(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a release from git history")
	}
	t.Setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "source")
	for range 2 { // the second call finds dir already created
		if err := Releases()[0].extract(root, dir); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
}

// What cannot be changed is said so.
func TestOverlayRefuses(t *testing.T) {
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	for what, e := range map[string]Edit{
		"has 0 matches":   {File: "go.mod", Old: "no such text"},
		"no such file":    {File: "none.go", Old: "x"},
		"matches, want 1": {File: "go.mod", Old: "github.com"},
	} {
		if _, err := WriteOverlay(root, t.TempDir(), Patch{Edits: []Edit{e}}); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
