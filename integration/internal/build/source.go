// Package build compiles variants of coordd for tests: the last release, taken from
// git history, and patched servers such as one whose wall clock can be set.
package build

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"coordd/integration/cluster"
)

// ReleaseCommit is the release that the working tree must stay compatible with.
const ReleaseCommit = "889700d7be2a63c40083c1d6e93f9c1e744fe785"

// ReleaseFeatureVersion is the highest feature version that ReleaseCommit supports.
const ReleaseFeatureVersion = 1

// A Source is a source tree of coordd.
type Source struct {
	Root      string // absolute path of the directory with go.mod
	clockFile string // the file that reads the wall clock
}

// Current returns the working tree at the absolute path root.
func Current(root string) Source { return Source{root, "raftfsm/clock.go"} }

// released returns the tree of ReleaseCommit from the repository at the absolute path
// root. It is extracted once, into the user's cache directory; the fixed path lets
// Go's build cache serve later builds.
func released(root string) (Source, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return Source{}, err
	}
	s := Source{filepath.Join(cache, "coordd", "source-"+ReleaseCommit), "raftfsm/proposer.go"}
	if _, err := os.Stat(s.Root); err == nil {
		return s, nil
	}
	return s, extractRelease(root, s.Root)
}

// extractRelease creates dir atomically, since several test processes may try at once.
func extractRelease(root, dir string) error {
	// In CI the checkout may belong to another user, which git refuses by default.
	cmd := exec.Command("git", "-c", "safe.directory="+root, "-C", root, "archive", "--format=zip", "-0", ReleaseCommit)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	archive, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("cannot read release %.7s from the git history of %s (in a shallow clone, run git fetch --unshallow): %w: %s",
			ReleaseCommit, root, err, bytes.TrimSpace(stderr.Bytes()))
	}
	files, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	if err := os.CopyFS(partial, files); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); !os.IsExist(err) {
		return err
	}
	return nil
}

// Sources returns the last release and the working tree that contains the current directory.
func Sources(t cluster.T) (release, current Source) {
	t.Helper()
	root, err := cluster.ModuleRoot()
	if err == nil {
		release, err = released(root)
	}
	if err != nil {
		t.Fatal(err)
	}
	return release, Current(root)
}

// Build compiles the server and returns the path of the binary, which lasts as long as t.
func (s Source) Build(t cluster.T, patches ...Patch) string {
	t.Helper()
	dir := t.TempDir()
	overlay, err := WriteOverlay(s.Root, dir, patches...)
	if err != nil {
		t.Fatal(err)
	}
	binary, err := cluster.Build(s.Root, dir, "-buildvcs=false", "-overlay", overlay)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}
