package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// TestMain lets the test binary stand in for the example.
func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "-id") {
		main()
		return
	}
	m.Run()
}

func TestCopiesShareJobsAndReplaceTheLeader(t *testing.T) {
	t.Parallel()
	port, dir := cluster.FreePorts(t, 3), t.TempDir()
	peers := fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d", port, port+1, port+2)
	var copies []*cluster.Process
	for _, id := range []string{"1", "2", "3"} {
		spec := cluster.Spec{Name: id, Path: os.Args[0], Args: []string{"-id", id, "-peers", peers, "-dir", dir}}
		copies = append(copies, cluster.Spawn(t, spec, filepath.Join(dir, id+".log")))
	}
	for range 2 {
		leader := -1
		cluster.Poll(t, time.Minute, "every copy to handle a job of the leader", func() error {
			if leader = findLeader(copies); leader < 0 {
				return errors.New(copies[0].Output())
			}
			return nil
		})
		copies[leader].Kill()
		copies = slices.Delete(copies, leader, leader+1)
	}
}

// Had the old copies kept their votes, the three new ones would have no quorum.
func TestRollingReplacement(t *testing.T) {
	t.Parallel()
	port, dir := cluster.FreePorts(t, 6), t.TempDir()
	var peers []string
	for i := range 6 {
		peers = append(peers, fmt.Sprint("127.0.0.1:", port+i))
	}
	start := func(n int) *cluster.Process {
		id := fmt.Sprint(n)
		args := []string{"-id", id, "-peers", strings.Join(peers[:max(3, n)], ","), "-dir", dir, "-leave"}
		return cluster.Spawn(t, cluster.Spec{Name: id, Path: os.Args[0], Args: args}, filepath.Join(dir, id+".log"))
	}
	copies := []*cluster.Process{start(1), start(2), start(3)}
	for _, p := range copies {
		p.AwaitOutput(t, "handled job")
	}
	for i, old := range copies {
		copies[i] = start(4 + i)
		copies[i].AwaitOutput(t, "handled job")
		if err := old.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if code, err := old.ExitCode(2 * time.Minute); code != 0 || err != nil {
			t.Fatalf("exit status %d, %v:\n%s", code, err, old.Output())
		}
	}
	before := len(copies[0].Output())
	cluster.Poll(t, time.Minute, "the new copies to continue alone", func() error {
		if out := copies[0].Output(); findLeader(copies) < 0 || !strings.Contains(out[before:], "handled job") {
			return errors.New(out)
		}
		return nil
	})
}

// findLeader returns the index of a copy whose jobs have reached all copies, or -1.
func findLeader(copies []*cluster.Process) int {
	elected := regexp.MustCompile(`with token (\d+)\n`)
	for i, p := range copies {
		for _, match := range elected.FindAllStringSubmatch(p.Output(), -1) {
			idle := func(p *cluster.Process) bool { return !strings.Contains(p.Output(), "handled job "+match[1]+".") }
			if !slices.ContainsFunc(copies, idle) {
				return i
			}
		}
	}
	return -1
}
