package upgrade

import (
	"path/filepath"
	"testing"
	"time"

	"coordd/integration/internal/build"
	"coordd/integration/internal/stored"
	"coordd/internal/features"
	"coordd/internal/testing/testrig/cluster"
)

// TestStoredDirectories opens the data directories in testdata/releases.
func TestStoredDirectories(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the server")
	}
	source := build.Current(t)
	current := source.Build(t, source.ClockPatch())
	for _, release := range build.Releases() {
		b := binaries{Release: release, new: current}
		for _, logStore := range logStores {
			b.run(t, logStore, func(t *testing.T) { b.testStoredSnapshotAndTail(t, logStore) })
		}
		if release.FeatureVersion >= features.V2 {
			b.run(t, "in-flight", b.testStoredInFlight)
		}
	}
}

func (b binaries) testStoredSnapshotAndTail(t *testing.T, logStore string) {
	c, notes := b.unpack(t, logStore, []string{"--raft-log", logStore}, func(old *cluster.Cluster) directoryNotes {
		return directoryNotes{Datasets: b.writeSnapshotAndTail(t, old.Nodes[0], "old")}
	})
	n, data := c.Nodes[0], notes.Datasets
	openAndVerify(t, n, b.new, data)
	c.WaitUpgraded(t)
	crashAndVerify(t, n, b.new, data) // replays the old entries, then the raise
	do(t, n, "SAVE")
	crashAndVerify(t, n, b.new, data)
	for _, d := range data {
		d.resume(t, n)
	}
}

func (b binaries) testStoredInFlight(t *testing.T) {
	c, notes := b.unpack(t, "in-flight", []string{"--groups", "2"}, func(old *cluster.Cluster) directoryNotes {
		work, data := b.killInFlight(t, old, 1, 200)
		return directoryNotes{Datasets: data, Work: work}
	})
	openAndVerify(t, c.Nodes[0], b.new, nil)
	notes.Work.verify(t, c, notes.Datasets)
}

// directoryNotes say what a stored directory holds.
type directoryNotes struct {
	Killed   time.Time
	Datasets []*dataset
	Work     inFlight `json:",omitzero"`
}

// unpack returns a stopped node with one of the release's directories, which fill has written. The node's clock
// goes on from the time at which the release was killed, so nothing expires as the file ages.
func (b binaries) unpack(t *testing.T, name string, args []string, fill func(*cluster.Cluster) directoryNotes) (*cluster.Cluster, directoryNotes) {
	c := cluster.New(t, cluster.Options{Binary: b.new, Nodes: 1, Args: args})
	file := filepath.Join("testdata/releases", b.Version, name+".tar.zst")
	notes := stored.Unpack(t, file, c.Nodes[0].Dir, func() (string, directoryNotes) {
		old := cluster.Start(t, cluster.Options{Binary: b.Source(t).Build(t), Nodes: 1, Args: args})
		notes := fill(old)
		old.KillAll(t)
		notes.Killed = time.Now()
		return old.Nodes[0].Dir, notes
	})
	t.Parallel() // only now, so that each release is compiled once

	clock, age := build.Clock(filepath.Join(t.TempDir(), "clock")), time.Since(notes.Killed)
	if err := clock.Set(-age, 0); err != nil {
		t.Fatal(err)
	}
	c.Nodes[0].Env = []string{clock.Env()}
	for _, d := range notes.Datasets {
		d.Written = d.Written.Add(age)
	}
	return c, notes
}
