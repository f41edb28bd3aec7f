package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/health"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/server/standalone"
)

// directoryCheckTime is enough for a node to look at its data directory.
const directoryCheckTime = 3 * time.Second

// fillSegments writes more than a log segment holds, and makes snapshots due.
func fillSegments(t *testing.T, n *cluster.Node) {
	for i := range 20 {
		n.Do(t, "SET", fmt.Sprint("{k}", i), strings.Repeat("v", 300_000))
	}
}

func requireState(t *testing.T, n *cluster.Node, state string) {
	t.Helper()
	time.Sleep(directoryCheckTime)
	if report, err := n.Report(); err != nil || report.State != state {
		t.Fatalf("the state is %s, want %s: %v %v", report.State, state, report.Problems, err)
	}
}

func TestLostDirectoryIsReportedAndCanBeBackedUp(t *testing.T) {
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	for name, lose := range map[string]func(dir string) error{
		"deleted": remove("."), "group deleted": remove("group-1"), "node.json deleted": remove("node.json"),
		"emptied": func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) },
		"moved":   func(dir string) error { return os.Rename(dir, dir+".old") },
		"replaced by a copy": func(dir string) error {
			return errors.Join(os.Rename(dir, dir+".old"), os.CopyFS(dir, os.DirFS(dir+".old")))
		},
	} {
		for _, flags := range []string{"", "--groups 3", "--raft-log bolt"} {
			t.Run(name+" "+flags, func(t *testing.T) {
				if name != "deleted" {
					short.Skip(t)
				}
				simulate(t, 1, flags+" --snapshot-entries 10", func(t *testing.T, c *sim.Cluster) {
					n := c.Nodes[0]
					requireState(t, n, health.Healthy)
					if err := lose(sim.MachineOf(n).Dir()); err != nil {
						t.Fatal(err)
					}
					fillSegments(t, n)
					requireState(t, n, health.Degraded)
					if count := strings.Count(n.Log(), "the data directory is lost"); count != 1 {
						t.Errorf("it was logged %d times", count)
					}
					var file bytes.Buffer
					if err := dumpAll(&member{node: n}, &file); err != nil {
						t.Fatal(err)
					}
					if restored, err := standalone.Restore(c.NewDir(), "wal", &file); err != nil || restored.Backup.Keys != 20 {
						t.Errorf("restored %+v: %v", restored, err)
					}
				})
			})
		}
	}
}

func TestDirectoryThatIsMovedBackHasEveryWrite(t *testing.T) {
	for _, flags := range []string{"", "--groups 3"} {
		simulate(t, 1, flags+" --snapshot-entries 10", func(t *testing.T, c *sim.Cluster) {
			n, dir := c.Nodes[0], sim.MachineOf(c.Nodes[0]).Dir()
			requireState(t, n, health.Healthy)
			if err := os.Rename(dir, dir+".old"); err != nil {
				t.Fatal(err)
			}
			fillSegments(t, n)
			expect(t, n, "SAVE", "-ERR")
			requireState(t, n, health.Degraded)
			if err := os.Rename(dir+".old", dir); err != nil {
				t.Fatal(err)
			}
			requireState(t, n, health.Healthy)
			n.Kill(t)
			c.StartAll(t)
			connect(t, n).send("DBSIZE", "SAVE").receive(":20", "OK")
		})
	}
}

// A leader that has lost its directory, and its snapshots with it, can be replaced.
func TestNodeWithoutItsDirectoryCanBeReplaced(t *testing.T) {
	for flags, moves := range map[string]bool{
		"--snapshot-entries 10":                         true,
		"--groups 6 --replicas 1":                       true,
		"--groups 6 --replicas 1 --snapshot-entries 10": false,
	} {
		simulate(t, 3, flags+" --leave-on-shutdown yes", func(t *testing.T, c *sim.Cluster) {
			lost := c.Leader(t)
			write := func() {
				for _, key := range keysOfGroups(6) {
					repeat(t, lost, 30, "INCR "+key, ":...")
				}
			}
			write()
			dir := sim.MachineOf(lost).Dir()
			err := os.Rename(dir, dir+".old")
			if !moves {
				err = errors.Join(err, os.RemoveAll(dir+".old"))
			}
			if err != nil {
				t.Fatal(err)
			}
			write()
			added := c.Add(t)
			added.Start(t)
			awaitReady(t, added)
			lost.StopIn(t, operationLimit)
			for _, key := range keysOfGroups(6) {
				expect(t, added, "GET "+key, "60")
			}
		})
	}
}
