package raftfsm

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/replica"
)

// requireNoLeaks fails if goroutines or descriptors outlive the test, which must not be parallel.
func requireNoLeaks(t *testing.T) {
	freeAddr(t) // starts the network poller, whose descriptors stay
	descriptors := func() int {
		open, _ := filepath.Glob("/dev/fd/*")
		return len(open)
	}
	before, gc := descriptors(), debug.SetGCPercent(-1) // finalizers would close leaked files
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("leakcheck", t.Name())))
	t.Cleanup(func() {
		defer debug.SetGCPercent(gc)
		pprof.SetGoroutineLabels(context.Background())
		var stacks bytes.Buffer
		defer func() {
			if t.Failed() {
				t.Log(&stacks)
			}
		}()
		testwait.Until(t, "all goroutines exit", func() bool {
			stacks.Reset()
			return pprof.Lookup("goroutine").WriteTo(&stacks, 1) == nil && !strings.Contains(stacks.String(), `"leakcheck":"`+t.Name())
		})
		testwait.Until(t, "all descriptors are closed", func() bool { return descriptors() <= before })
	})
}

func listenForPeers(t *testing.T, cfg *Config) {
	ln, err := net.Listen("tcp", cfg.PeerAddr)
	if err != nil {
		t.Fatal(err)
	}
	cfg.PeerListener = ln
}

func TestCloseReleasesEverything(t *testing.T) {
	short.Keep(t)
	requireNoLeaks(t)
	for _, n := range startCluster(t, 3, func(c *Config) { listenForPeers(t, c) }) {
		propose(t, n, "k v")
		read(t, n, "k")
		if err := n.Group(1).Snapshot(); err != nil {
			t.Error(err)
		}
	}
}

func TestFailedOpenReleasesEverything(t *testing.T) {
	for _, blocked := range []string{"node.json", "stable", "group-1/log", "group-1/snapshots", "cancelled"} {
		t.Run(blocked, func(t *testing.T) {
			requireNoLeaks(t)
			cfg := testConfig(t, t.TempDir(), freeAddr(t))
			cfg.NewMachine = toyMachine
			listenForPeers(t, &cfg)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if path := filepath.Join(cfg.Dir, blocked); blocked == "cancelled" {
				cfg.BootstrapExpect, cfg.Join = 3, []string{cfg.PeerAddr}
				cancel()
			} else if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			if _, err := Open(ctx, cfg); err == nil {
				t.Error("Open succeeded")
			}
		})
	}
}

func TestAwaitFutureIsCancelled(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir(), freeAddr(t)))
	waitReady(t, n)
	n.toys[1].mu.Lock() // blocks the state machine
	defer n.toys[1].mu.Unlock()
	cancel := make(chan struct{})
	close(cancel)
	f := n.Group(1).replica.Raft.Apply((&entry.Entry{Kind: entry.Tick}).Encode(), 0)
	if err := replica.AwaitFuture(f, cancel); !errors.Is(err, raft.ErrRaftShutdown) {
		t.Errorf("got %v", err)
	}
}
