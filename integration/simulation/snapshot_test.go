package simulation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
)

// The log is compacted after so many entries or bytes, and the node restarts from what is left.
func TestLogIsCut(t *testing.T) {
	short.Skip(t)
	for name, flags := range map[string]string{"Entries": "--snapshot-entries 100", "Bytes": "--snapshot-bytes 64kb"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, flags, func(t *testing.T, c *sim.Cluster) {
				n := c.Nodes[0]
				repeat(t, n, 1500, "APPEND log x", ":...")
				time.Sleep(time.Second)
				before := raftOf(t, n)
				if before.Snapshot < 750 || before.FirstLog <= 1 {
					t.Errorf("after 1,500 entries: %+v", before)
				}
				snapshots, err := os.ReadDir(filepath.Join(sim.MachineOf(n).Dir(), "group-1", "snapshots"))
				if err != nil || len(snapshots) == 0 || len(snapshots) > 5 {
					t.Errorf("snapshots kept: %v (error: %v)", snapshots, err)
				}
				n.Restart(t)
				expect(t, n, "STRLEN log", ":1500")
				if after := raftOf(t, n); after.Applied < before.Applied {
					t.Errorf("the applied index went from %d back to %d", before.Applied, after.Applied)
				}
			})
		})
	}
}

// A node that is behind the leader's log installs a snapshot, and then reads and votes like the others.
func TestCatchUpBySnapshot(t *testing.T) {
	simulate(t, 3, "--snapshot-entries 100", func(t *testing.T, c *sim.Cluster) {
		leader, behind, other := roles(t, c)
		repeat(t, leader, 50, "INCR n", ":...")
		stoppedAt := raftOf(t, behind).Applied
		behind.Kill(t)
		repeat(t, other, 500, "INCR n", ":...")
		time.Sleep(time.Second)
		if first := raftOf(t, leader).FirstLog; first <= stoppedAt {
			t.Fatalf("the log begins at %d, and the node stopped at %d", first, stoppedAt)
		}
		c.StartAll(t)
		expect(t, behind, "GET n", "550")
		c.RequireEqual(t, 1)
		other.Kill(t)
		repeat(t, behind, 50, "INCR n", ":...")
		c.StartAll(t)
		expect(t, other, "GET n", "600")
		c.RequireEqual(t, 1)
	})
}

func TestSave(t *testing.T) {
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		repeat(t, n, 100, "INCR a", ":...")
		time.Sleep(2 * time.Second) // LASTSAVE is in whole seconds
		before := time.Now().Unix()
		expect(t, n, "SAVE", "OK")
		if last := n.Do(t, "LASTSAVE").Int; last < before || last > time.Now().Unix() {
			t.Errorf("LASTSAVE is %d, want %d", last, before)
		}
		if info := n.Do(t, "INFO", "raft").Str; strings.Contains(info, "snapshot=0,") {
			t.Errorf("a group has no snapshot:\n%s", info)
		}
		n.Restart(t)
		expect(t, n, "GET a", "100")
		if last := n.Do(t, "LASTSAVE").Int; last < before {
			t.Errorf("after a restart LASTSAVE is %d, want at least %d", last, before)
		}
	})
}
