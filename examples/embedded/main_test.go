package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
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
