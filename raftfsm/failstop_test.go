package raftfsm

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// panickingMachine panics in the method that in names.
type panickingMachine struct {
	Machine
	Frozen
	in *atomic.Value
}

func (m panickingMachine) enter(method string) {
	if m.in.Load() == method {
		panic("bug in " + method)
	}
}

func (m panickingMachine) Apply(index uint64, now int64, cmds [][]byte) [][]byte {
	m.enter("Apply")
	return m.Machine.Apply(index, now, cmds)
}

func (m panickingMachine) Freeze() Frozen {
	m.enter("Freeze")
	m.Frozen = m.Machine.Freeze()
	return m
}

func (m panickingMachine) WriteTo(w io.Writer) (int64, error) {
	m.enter("WriteTo")
	return m.Frozen.WriteTo(w)
}

func (m panickingMachine) Hash() uint64 {
	m.enter("Hash")
	return m.Frozen.Hash()
}

// failingConfig returns a configuration whose Fatal returns, and a check that the node
// has stopped for the given cause.
func failingConfig(t *testing.T) (Config, func(n *testNode, cause string)) {
	requireNoLeaks(t)
	cfg, reported := testConfig(t, t.TempDir(), freeAddr(t)), make(chan error, 1)
	cfg.Fatal, cfg.Reads, cfg.Log = func(err error) { reported <- err }, ReadStale, slog.New(slog.DiscardHandler)
	return cfg, func(n *testNode, cause string) {
		t.Helper()
		testwait.Until(t, "Fatal is called", func() bool { return len(reported) > 0 })
		if err := <-reported; !strings.Contains(err.Error(), cause) {
			t.Errorf("Fatal got %q, want %q", err, cause)
		}
		for _, g := range n.host.all() {
			_, writeErr := g.Propose(t.Context(), [][]byte{nil})
			_, readErr := g.Read(t.Context())
			if writeErr != ErrUnavailable || readErr != ErrUnavailable || g.Leads() || g.Status().Ready || g.Snapshot() == nil {
				t.Errorf("group %d still serves: write %v, read %v, %+v", g.ID, writeErr, readErr, g.Status())
			}
		}
		if conn, err := net.Dial("tcp", cfg.PeerAddr); err == nil {
			conn.Close()
			t.Error("the peer port is still open")
		}
	}
}

func TestFailStopOnStateMachineErrors(t *testing.T) {
	for cause, trigger := range map[string]func(*Group) error{
		"Apply":               func(g *Group) error { return g.replica.Commit(entry.Tick, 0, 0) },
		"Freeze":              (*Group).Snapshot,
		"WriteTo":             (*Group).Snapshot,
		"Hash":                (*Group).Checkpoint,
		"malformed log entry": func(g *Group) error { return g.replica.Await(g.replica.Raft.Apply([]byte("?"), 0)) },
	} {
		t.Run(cause, func(t *testing.T) {
			cfg, requireStopped := failingConfig(t)
			var in atomic.Value
			n := startWith(t, cfg, func(toy *toy) Machine { return panickingMachine{Machine: toy, in: &in} })
			propose(t, n, "k v")
			in.Store(cause)
			if trigger(n.Group(1)) == nil && cause != "Hash" { // hashing is asynchronous
				t.Error("the request succeeded")
			}
			requireStopped(n, cause)
		})
	}
}

func TestFailStopOnTermWriteError(t *testing.T) {
	cfg, requireStopped := failingConfig(t)
	n := startScripted(t, cfg).node
	if err := n.env.Stable.Close(); err != nil {
		t.Fatal(err)
	}
	var resp raft.AppendEntriesResponse
	_ = n.Group(1).replica.Transport.AppendEntries("f", transport.SelfAddress, &raft.AppendEntriesRequest{
		RPCHeader: scriptedHeader("a"), Term: 2, Entries: bootstrapLog().withWrites(2, 1),
	}, &resp)
	if resp.Success {
		t.Error("entries of a term that was not stored are acknowledged")
	}
	requireStopped(n, "term or vote")
	n.stop()
	requireHealthyDir(t, cfg.Dir)
}

type unreadableLog struct{ storage.Backend }

func (unreadableLog) GetLog(uint64, *raft.Log) error { return errors.New("bad sector") }

func TestFailStopOnLogReadError(t *testing.T) {
	cfg, requireStopped := failingConfig(t)
	p := startScripted(t, cfg)
	p.replicate(2, bootstrapLog().withWrites(2, 2), 1)
	p.node.stop() // empties the log cache
	n := startScripted(t, cfg).node
	g := n.Group(1)
	g.replica.Log.Backend = unreadableLog{g.replica.Log.Backend}
	_ = g.replica.Transport.AppendEntries("f", transport.SelfAddress, &raft.AppendEntriesRequest{
		RPCHeader: scriptedHeader("a"), Term: 2, PrevLogEntry: 3, PrevLogTerm: 2, LeaderCommitIndex: 3,
	}, &raft.AppendEntriesResponse{})
	requireStopped(n, "bad sector")
}

func TestFailStopWithAStuckWrite(t *testing.T) {
	short.Skip(t)
	cfg, requireStopped := failingConfig(t)
	var logs [2]brokenLog
	cfg.breakLog = func(group uint32, s storage.Backend) storage.Backend {
		logs[group].Backend = s
		return &logs[group]
	}
	n := start(t, cfg)
	waitReady(t, n)
	gate, pending := make(chan struct{}), make(chan error, 1)
	logs[1].hang.Store(&gate)
	go func() {
		_, err := n.Group(1).Propose(t.Context(), [][]byte{[]byte("k v")})
		pending <- err
	}()
	testwait.Until(t, "the write is stuck", func() bool { return logs[1].waits.Load() > 0 })
	stuck := errors.New("stuck")
	n.fatal(stuck) // as the watchdog does
	requireStopped(n, "stuck")
	if err := <-pending; err == nil {
		t.Error("the pending write was acknowledged")
	}
	if err := n.Close(); !errors.Is(err, stuck) {
		t.Errorf("Close: %v", err)
	}
	n.Node = nil
	unlocked := func() bool { _, err := Founded(cfg.Dir); return err == nil }
	if unlocked() {
		t.Error("the directory is unlocked while a write is in progress")
	}
	close(gate)
	testwait.Until(t, "the directory is unlocked", unlocked)
}

func TestAbortedLeaderIsReplaced(t *testing.T) {
	short.Keep(t)
	requireNoLeaks(t)
	nodes := startCluster(t, 3, nil)
	at := leaderOf(t, nodes, 1)
	nodes[at].Abort()
	propose(t, nodes[(at+1)%3], "k v")
	if got := nodes[at].toys[1].list("k"); len(got) > 0 {
		t.Errorf("the aborted node applied %v", got)
	}
}
