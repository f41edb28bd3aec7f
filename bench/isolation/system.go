//go:build linux

package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"coordd/integration/cluster"
)

// system is three coordd nodes or one Redis.
type system struct {
	addr      string // of the offender's server: a follower
	httpAddr  string // of the same server
	leader    string
	nodes     []*cluster.Node // nil for Redis
	processes []*cluster.Process
}

func startCoordd(t cluster.T, binary string, maxMemory int) *system {
	c := cluster.New(t, cluster.Options{Binary: binary, Args: []string{"--maxmemory", fmt.Sprint(maxMemory, "mb")}})
	httpAddrs := map[*cluster.Node]string{}
	for _, n := range c.Nodes {
		httpAddrs[n] = fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
		n.Args = append(slices.Clip(n.Args), "--http-addr", httpAddrs[n])
	}
	c.StartAll(t)
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	follower := c.Others(leader)[0]
	s := &system{addr: follower.Addr, httpAddr: httpAddrs[follower], leader: leader.Addr, nodes: c.Nodes}
	for _, n := range c.Nodes {
		s.processes = append(s.processes, n.Process())
	}
	return s
}

func startRedis(t cluster.T, maxMemory int) *system {
	addr, p := cluster.SpawnRedis(t, "--maxmemory", fmt.Sprint(maxMemory, "mb"), "--appendonly", "yes")
	return &system{addr: addr, leader: addr, processes: []*cluster.Process{p}}
}

// restartPeak restarts each coordd node from a snapshot, and returns the most memory that one needed, in MB.
func (s *system) restartPeak(t cluster.T) (peak int) {
	for _, n := range s.nodes {
		if reply, err := dial(t, n.Addr).Do("SAVE"); err != nil || reply.IsError() {
			t.Fatalf("SAVE: %v %s", err, reply.Str)
		}
		n.Kill(t)
		n.Start(t)
		cluster.Poll(t, time.Minute, "the restarted node", func() error {
			if reply, err := cluster.Do(n.Addr, "DBSIZE"); reply.Int == 0 {
				return fmt.Errorf("DBSIZE: %q, error %v", reply.Str, err)
			}
			return nil
		})
		peak = max(peak, peakMB(n.Process()))
	}
	return peak
}

var termPattern = regexp.MustCompile(`term=\d+`)

// terms returns the Raft terms that each node knows.
func (s *system) terms() (terms string) {
	for _, n := range s.nodes {
		info, _ := cluster.Do(n.Addr, "INFO", "raft")
		terms += fmt.Sprint(termPattern.FindAllString(info.Str, -1))
	}
	return terms
}

var peakPattern = regexp.MustCompile(`VmHWM:\s+(\d+)`)

// peakMB returns the most memory that a running process has had.
func peakMB(p *cluster.Process) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	match := peakPattern.FindSubmatch(status)
	if match == nil {
		return 0
	}
	kb, _ := strconv.Atoi(string(match[1]))
	return kb >> 10
}

// enforceCap kills each process that exceeds mb, as a container would, until stop is called.
func (s *system) enforceCap(mb int) (stop func() (peak, killed int)) {
	done, peaks := make(chan struct{}), make([]int, len(s.processes))
	var watchers sync.WaitGroup
	for i, p := range s.processes {
		watchers.Go(func() {
			for last := false; !last && p.Running(); {
				select {
				case <-done:
					last = true
				case <-time.After(10 * time.Millisecond):
				}
				if peaks[i] = max(peaks[i], peakMB(p)); peaks[i] > mb {
					p.Kill()
				}
			}
		})
	}
	return func() (peak, killed int) {
		close(done)
		watchers.Wait()
		for i, p := range s.processes {
			if peak = max(peak, peaks[i]); !p.Running() {
				killed++
			}
		}
		return peak, killed
	}
}
