package upgrade

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"coordd/integration/internal/build"
	"coordd/internal/testrig/cluster"
	"coordd/store"
)

// TestReplay applies the same logs to several state machines, and compares the reply and
// the state hash after every entry.
func TestReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	source := build.Current(t)
	current, logs := buildReplay(t, source), replayLogs(t, source.Root)
	releases := build.Releases()
	latest := buildReplay(t, releases[len(releases)-1].Source(t)) // has passed this test against the earlier ones
	for _, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			feature := fmt.Sprint("-feature=", release.FeatureVersion)
			reference := latest
			if cluster.IsReleaseRun() && release.Version != releases[len(releases)-1].Version {
				reference = buildReplay(t, release.Source(t))
			}
			want := replay(t, logs, reference, feature)
			compareReplays(t, logs, replay(t, logs, current, feature), want)
			compareReplays(t, logs, replay(t, logs, current, feature, "-restore=5"), want)
		})
	}
	t.Run("RestoredAtLatestVersion", func(t *testing.T) {
		t.Parallel()
		feature := fmt.Sprint("-feature=", store.LatestFeatureVersion)
		compareReplays(t, logs, replay(t, logs, current, feature, "-restore=3"), replay(t, logs, current, feature))
	})
}

func buildReplay(t *testing.T, source build.Source) string {
	t.Helper()
	program, err := filepath.Abs("testdata/replay/main.go")
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(t.TempDir(), "replay")
	if err := cluster.BuildProgram(source.Root, program, binary, source.Flags...); err != nil {
		t.Fatal(err)
	}
	return binary
}

// replay returns one line for each entry.
func replay(t *testing.T, logs [][]logEntry, binary string, flags ...string) []string {
	t.Helper()
	var input bytes.Buffer
	if err := gob.NewEncoder(&input).Encode(logs); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, flags...)
	cmd.Env = append(cmd.Environ(), "GOGC=400") // the heap is small, and restores make much garbage
	cmd.Stdin, cmd.Stderr = &input, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(out), "\n")
}

// compareReplays reports the first difference in each log.
func compareReplays(t *testing.T, logs [][]logEntry, got, want []string) {
	t.Helper()
	for n, entries := range logs {
		for i, e := range entries {
			if got[i] != want[i] {
				t.Errorf("log %d, entry %d: %.40q\n got %s\nwant %s", n, i, e.Args, got[i], want[i])
				break
			}
		}
		got, want = got[len(entries):], want[len(entries):]
	}
}
