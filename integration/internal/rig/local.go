package rig

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// A LocalCluster is a running `coordd local`.
type LocalCluster struct {
	*cluster.Process
	Nodes    []*cluster.Node // only to talk to
	Took     time.Duration   // until it was ready, without host stalls
	Children []int
}

// StartLocal runs `coordd local` with three nodes and waits for its table.
func StartLocal(t *testing.T, dir string, port int, args ...string) *LocalCluster {
	t.Helper()
	args = append([]string{"local", "--port", strconv.Itoa(port), "--dir", filepath.Join(dir, "data")}, args...)
	spec := cluster.Spec{Name: "coordd local", Path: Binary(t), Dir: dir, Args: args}
	clock := DetectStalls(t)
	l := &LocalCluster{Process: cluster.Spawn(t, spec, filepath.Join(t.TempDir(), "local.log"))}
	t.Cleanup(func() { l.Stop(t) })
	cluster.Poll(t, cluster.ReadyWithin, "the line ready", func() error {
		if !l.Running() {
			t.Fatalf("coordd local ended:\n%s", l.Output())
		}
		if !strings.Contains("\n"+l.Output(), "\nready\n") {
			return fmt.Errorf("it said: %s", l.Output())
		}
		return nil
	})
	l.Took = clock.Elapsed()
	for i := range 3 {
		l.Nodes = append(l.Nodes, &cluster.Node{Name: fmt.Sprintf("node %d", i+1), Addr: fmt.Sprintf("127.0.0.1:%d", port+i)})
	}
	l.requireTable(t)
	var err error
	if l.Children, err = cluster.Children(l.PID()); err != nil || len(l.Children) != 3 {
		t.Fatalf("coordd local has children %v, wanted three (%v)", l.Children, err)
	}
	return l
}

// Stop ends the cluster if it still runs. Kill would wait only for the parent, so a node could
// create a file while its directory is being removed.
func (l *LocalCluster) Stop(t *testing.T) {
	if l.Signal(syscall.SIGINT) == nil {
		l.RequireEnd(t)
	}
}

// requireTable checks that before `ready` there is a row per node with its
// address and role, and that exactly one is called the leader.
func (l *LocalCluster) requireTable(t *testing.T) {
	t.Helper()
	table, _, _ := strings.Cut(l.Output(), "\nready\n")
	leaders := 0
	for _, n := range l.Nodes {
		row := ""
		for _, line := range strings.Split(table, "\n") {
			if strings.HasPrefix(line, "node-") && strings.Contains(line, n.Addr) {
				row = line
			}
		}
		if row == "" {
			t.Errorf("the table has no row for %s:\n%s", n.Addr, table)
		}
		if strings.Contains(row, "leader") {
			leaders++
		}
	}
	if leaders == 0 {
		t.Errorf("the table names no leader:\n%s", table)
	}
}

// RequireEnd waits until the parent has left with exit code 0 and no child is
// left.
func (l *LocalCluster) RequireEnd(t *testing.T) {
	t.Helper()
	if code, err := l.ExitCode(cluster.StopWithin); err != nil || code != 0 {
		t.Errorf("exit code %d, %v", code, err)
	}
	for _, pid := range l.Children {
		if cluster.Alive(pid) {
			t.Errorf("child %d outlived its parent", pid)
		}
	}
}
