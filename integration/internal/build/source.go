// Package build compiles variants of coordd for tests: the releases, taken from
// git history, and patched servers such as one whose wall clock can be set.
package build

import (
	"archive/zip"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"coordd/internal/testing/testrig/cluster"
)

// A Release is a version that the working tree must stay compatible with.
type Release struct {
	Version        string
	Commit         string
	FeatureVersion int // the highest that it supports
	clockFile      string
}

// Releases lists all releases, oldest first.
func Releases() []Release {
	return []Release{
		{"0.1.0", "889700d7be2a63c40083c1d6e93f9c1e744fe785", 1, "raftfsm/proposer.go"},
		{"0.2.0", "20acad848e58632c11aaa441720152adcffe00c5", 2, "raftfsm/clock.go"},
		{"0.3.0", "5414e562cf1f1bca4b98e145bc87b8f98b697012", 3, "raftfsm/internal/clock/clock.go"},
		{"0.4.0", "3cb4baea7a57085d463e4d9f83590a6863a5cc0a", 4, "raftfsm/internal/clock/clock.go"},
		{"0.5.0", "4d87913bd2637ef83656bc3c5f0d5f79b1ae734d", 5, "raftfsm/internal/clock/clock.go"},
		{"0.6.0", "240c314734f25bc119eed5b8f02e441125c4155a", 6, "raftfsm/internal/clock/clock.go"},
		{"0.7.0", "8ed3c40c005dff77b400c1882eac60a1c1c65014", 7, "raftfsm/internal/clock/clock.go"},
		{"0.8.0", "3424e9847e3bcacf78ad10564fa12e466532eff9", 8, "raftfsm/internal/clock/clock.go"},
		{"0.9.0", "2fd03d7c18af1ed7113365fb041ac9be823c6cd1", 9, "raftfsm/internal/clock/clock.go"},
	}
}

// HoldVersion returns the environment entry that keeps a rollback to r possible. Unlike the
// flag, it is harmless to a release that does not know the setting.
func (r Release) HoldVersion() string {
	return fmt.Sprint("COORDD_MAX_FEATURE_VERSION=", r.FeatureVersion)
}

// A Source is a source tree of coordd.
type Source struct {
	Root      string   // absolute path of the directory with go.mod
	Flags     []string // build flags; all builds of the tree must use them to share compiled packages
	clockFile string   // the file that reads the wall clock
}

// unoptimized halves the time to compile a release, which is far longer than the tests run it.
// Dependencies keep their flags, so they are shared with the working tree.
const unoptimized = "-gcflags=coordd/...=-N -l -dwarf=false"

// lowPriority keeps the compiler of a release from starving the nodes of other tests. Like the
// Makefile's, which it replaces, it also has the compiler collect less garbage.
const lowPriority = "-toolexec=nice env GOGC=off GOMEMLIMIT=1GiB"

// Current returns the working tree that contains the current directory.
func Current(t cluster.T) Source {
	t.Helper()
	root, err := cluster.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return Source{Root: root, clockFile: "raftfsm/internal/clock/clock.go"}
}

// Source returns the release's tree. It is extracted from git history once, into the user's
// cache directory; the fixed path lets Go's build cache serve later builds.
func (r Release) Source(t cluster.T) Source {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	s := Source{filepath.Join(cache, "coordd", "source-"+r.Commit), []string{unoptimized, lowPriority}, r.clockFile}
	if _, err := os.Stat(s.Root); err != nil {
		if err := r.extract(Current(t).Root, s.Root); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// extract creates dir atomically, since several test processes may try at once.
func (r Release) extract(root, dir string) error {
	// In CI the checkout may belong to another user, which git refuses by default.
	cmd := exec.Command("git", "-c", "safe.directory="+root, "-C", root, "archive", "--format=zip", "-0", r.Commit)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	archive, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("cannot read release %.7s from the git history of %s (in a shallow clone, run git fetch --unshallow): %w: %s",
			r.Commit, root, err, bytes.TrimSpace(stderr.Bytes()))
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

// Build compiles the server and returns the path of the binary, which lasts as long as t.
func (s Source) Build(t cluster.T, patches ...Patch) string {
	t.Helper()
	dir := t.TempDir()
	overlay, err := WriteOverlay(s.Root, dir, patches...)
	if err != nil {
		t.Fatal(err)
	}
	binary, err := cluster.Build(s.Root, dir, append([]string{"-overlay", overlay}, s.Flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}
