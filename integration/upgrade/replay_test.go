package upgrade

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

// The files of testdata/replay that build a state machine, beside main.go.
var (
	dataCommands = []string{"data_commands.go"}
	machineOfV6  = []string{"cluster.go", "from_node.go", "node/export.go"}
	wholeMachine = []string{"cluster.go", "from_machine.go", "coverage.go"}
)

// layoutOf gives those files the import paths of a release.
func layoutOf(release build.Release) *strings.Replacer {
	paths := []string{`"coordd/commands/core"`, `core "coordd/commands"`}
	if release.FeatureVersion < features.V9 {
		paths = append(paths, "coordd/commands/machine", "coordd/internal/machine", "coordd/frontend/", "coordd/commands/")
	}
	return strings.NewReplacer(paths...)
}

// TestReplay applies the same logs to the latest release and the current code, at every feature version. After
// each entry it compares the reply, the effects, the charged work and the state hash.
func TestReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	source, releases := build.Current(t), build.Releases()
	logs := allLogs(t, source.Root)
	current := buildReplay(t, source, wholeMachine)
	latest := buildReleasedReplay(t, releases[len(releases)-1], wholeMachine)
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			feature := fmt.Sprint("-feature=", release.FeatureVersion)
			want := replay(t, logs, latest, feature)
			compareReplays(t, logs, replay(t, logs, current, feature), want)
			if isBetween := i > 0 && i < len(releases)-1; !isBetween || cluster.IsReleaseRun() {
				compareReplays(t, logs, replay(t, logs, current, feature, "-restore=5"), want)
			}
		})
	}
	t.Run("LatestVersion", func(t *testing.T) {
		t.Parallel()
		feature := fmt.Sprint("-feature=", features.Latest)
		want := replay(t, logs, current, feature)
		compareReplays(t, logs, replay(t, logs, current, feature, "-restore=3"), want)
		if missed := want[len(want)-1]; missed != "" {
			t.Errorf("no log has a successful call of these commands; add a transcript or a workload: %s", missed)
		}
	})
}

// TestReplayOfEarlierReleases compares with the releases for which the latest stands in above. Before 0.6.0 only
// their data commands can be built alone.
func TestReplayOfEarlierReleases(t *testing.T) {
	cluster.ReleaseOnly(t)
	source, releases := build.Current(t), build.Releases()
	for _, release := range releases[:len(releases)-1] {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			logs, ours, theirs := allLogs(t, source.Root), wholeMachine, wholeMachine
			switch {
			case release.FeatureVersion < features.V6:
				logs, ours, theirs = dataLogs(t, source.Root), dataCommands, dataCommands
			case release.FeatureVersion == features.V6:
				theirs = machineOfV6
			}
			logs = slices.DeleteFunc(logs, func(l replayLog) bool { return l.Ahead > release.FeatureVersion })
			feature := fmt.Sprint("-feature=", release.FeatureVersion)
			want := replay(t, logs, buildReleasedReplay(t, release, theirs), feature)
			compareReplays(t, logs, replay(t, logs, buildReplay(t, source, ours), feature), want)
		})
	}
}

func buildReplay(t *testing.T, current build.Source, files []string, patches ...build.Patch) string {
	t.Helper()
	return compileReplay(t, current, strings.NewReplacer(), files, patches...)
}

func buildReleasedReplay(t *testing.T, release build.Release, files []string) string {
	t.Helper()
	return compileReplay(t, release.Source(t), layoutOf(release), files)
}

// compileReplay compiles testdata/replay as a package of a source tree, where it can import internal packages.
func compileReplay(t *testing.T, source build.Source, layout *strings.Replacer, files []string, patches ...build.Patch) string {
	t.Helper()
	const pkg = "server/internal/replay"
	patch := build.Patch{Files: map[string]string{}}
	for _, name := range append([]string{"main.go"}, files...) {
		text, err := os.ReadFile(filepath.Join("testdata/replay", name))
		if err != nil {
			t.Fatal(err)
		}
		dir := pkg
		if strings.HasPrefix(name, "node/") {
			dir = "server/internal"
		}
		patch.Files[filepath.Join(dir, name)] = layout.Replace(string(text))
	}
	dir := t.TempDir()
	overlay, err := build.WriteOverlay(source.Root, dir, append(patches, patch)...)
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "replay")
	if err := cluster.BuildProgram(source.Root, "./"+pkg, binary, append([]string{"-overlay", overlay}, source.Flags...)...); err != nil {
		t.Fatal(err)
	}
	return binary
}

// replay returns one line for each entry, and then the commands that have never succeeded.
func replay(t *testing.T, logs []replayLog, binary string, flags ...string) []string {
	t.Helper()
	out, err := replayCommand(t, logs, binary, flags...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(out), "\n")
}

func replayCommand(t *testing.T, logs []replayLog, binary string, flags ...string) *exec.Cmd {
	t.Helper()
	var input bytes.Buffer
	if err := gob.NewEncoder(&input).Encode(logs); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, flags...)
	cmd.Env = append(cmd.Environ(), "GOGC=400") // the heap is small, and restores make much garbage
	cmd.Stdin, cmd.Stderr = &input, os.Stderr
	return cmd
}

// compareReplays reports the first difference in each log.
func compareReplays(t *testing.T, logs []replayLog, got, want []string) {
	t.Helper()
	for n, l := range logs {
		for i, e := range l.Entries {
			if got[i] != want[i] {
				from := max(0, commonPrefix(got[i], want[i])-200)
				t.Errorf("log %d, entry %d: %.40q\n got %.600s\nwant %.600s", n, i, e.Args, got[i][from:], want[i][from:])
				break
			}
		}
		got, want = got[len(l.Entries):], want[len(l.Entries):]
	}
}

func commonPrefix(a, b string) (length int) {
	for length < min(len(a), len(b)) && a[length] == b[length] {
		length++
	}
	return length
}
