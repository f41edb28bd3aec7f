package raftfsm

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// fatal halts the node and reports the first cause to Config.Fatal.
func (n *Node) fatal(err error) {
	if n.halt(err) && n.cfg.Fatal != nil {
		n.cfg.Fatal(err)
	}
}

// Abort stops the node abruptly, as a fatal error does, but without calling Config.Fatal.
// The Close that must follow neither transfers leadership nor takes a snapshot.
func (n *Node) Abort() { n.halt(errors.New("the node was aborted")) }

// halt stops the node permanently. When it returns, on any goroutine, nothing can leave
// the node any more. It waits for no goroutine, because raft's own call it.
func (n *Node) halt(err error) (first bool) {
	n.fatalOnce.Do(func() {
		first = true
		n.cancel()
		n.disconnect()
		n.fatalErr.Store(&err) // only now: the wrappers below rely on the disconnect
		close(n.failed)
	})
	return first
}

// failure returns the fatal error that stopped the node, if any.
func (n *Node) failure() error {
	if err := n.fatalErr.Load(); err != nil {
		return *err
	}
	return nil
}

// guard runs f unless the node has failed, and turns a panic into a fatal error.
func (g *Group) guard(f func() error) (err error) {
	if err := g.node.failure(); err != nil {
		return err
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic in the state machine of group %d: %v", g.ID, r)
			g.node.log.Error(err.Error(), "stack", string(debug.Stack()))
			g.node.fatal(err)
		}
	}()
	return f()
}

// Raft's goroutines run on briefly after a fatal error. The failStop wrappers keep them
// away from the disk and the state machine, and hide the errors on which raft panics.

type failStopLog struct {
	*storage.Log
	group  *Group
	stable failStopStable
}

func (l failStopLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

func (l failStopLog) StoreLogs(logs []*raft.Log) error {
	if err := l.stable.beforeWrite(); err != nil {
		return err
	}
	defer l.group.trans.Appended()
	if l.group.overlapsSync(logs) {
		l.StoreLogsAsync(logs)
		return nil
	}
	return l.Log.StoreLogs(logs)
}

func (l failStopLog) DeleteRange(from, to uint64) error {
	if err := l.stable.beforeWrite(); err != nil {
		return err
	}
	return l.Log.DeleteRange(from, to)
}

// GetLog returns stubs for large entries. It substitutes a no-op for an unreadable entry, on
// which raft's processLogs would panic. A failed node neither sends nor applies it.
func (l failStopLog) GetLog(index uint64, log *raft.Log) error {
	err := l.GetStub(index, log)
	if err != nil && l.group.node.failure() != nil {
		*log = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return err
}

type failStopStable struct {
	*storage.Votes
	node *Node
}

func (s failStopStable) Set(k, v []byte) error {
	if err := s.node.failure(); err != nil {
		return err
	}
	return s.Votes.Set(k, v)
}

// beforeWrite must succeed before the log or the snapshots change.
func (s failStopStable) beforeWrite() error {
	if err := s.node.failure(); err != nil {
		return err
	}
	return s.SyncTerm()
}

type failStopSnapshots struct {
	raft.SnapshotStore
	stable failStopStable
}

func (s failStopSnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.stable.beforeWrite(); err != nil {
		return nil, err
	}
	return s.SnapshotStore.Create(v, index, term, c, ci, t)
}

type failStopFSM struct{ group *Group }

func (f failStopFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

func (f failStopFSM) ApplyBatch(logs []*raft.Log) []any {
	if err := f.group.guard(func() error { return f.group.fsm.apply(logs) }); err != nil {
		f.group.node.fatal(err)
	}
	return make([]any, len(logs))
}

func (f failStopFSM) Snapshot() (raft.FSMSnapshot, error) {
	s := failStopSnapshot{group: f.group}
	err := f.group.guard(func() (err error) {
		s.FSMSnapshot, err = f.group.fsm.Snapshot()
		return err
	})
	return s, err
}

func (f failStopFSM) Restore(r io.ReadCloser) error {
	return f.group.guard(func() error { return f.group.fsm.Restore(r) })
}

type failStopSnapshot struct {
	raft.FSMSnapshot
	group *Group
}

func (s failStopSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.group.guard(func() error { return s.FSMSnapshot.Persist(sink) }); err != nil {
		return err
	}
	return s.group.node.failure() // discards a snapshot that was in progress
}
