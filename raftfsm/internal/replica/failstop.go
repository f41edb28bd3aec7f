package replica

import (
	"fmt"
	"io"
	"runtime/debug"
	"slices"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// guard runs f unless the node has failed, and turns a panic into a fatal error.
func (r *Replica) guard(f func() error) (err error) {
	if err := r.Env.Failure(); err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic in the state machine of group %d: %v", r.ID, p)
			r.Env.Log.Error(err.Error(), "stack", string(debug.Stack()))
			r.Env.Fatal(err)
		}
	}()
	return f()
}

// Raft's goroutines run on briefly after a fatal error. The failStop wrappers keep them
// away from the disk and the state machine, and hide the errors on which raft panics.

type failStopLog struct {
	*storage.Log
	replica *Replica
	stable  failStopStable
}

func (l failStopLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

func (l failStopLog) StoreLogs(logs []*raft.Log) error {
	if err := l.stable.beforeWrite(); err != nil {
		return err
	}
	defer l.replica.Transport.Appended()
	if l.replica.overlapsSync(logs) {
		l.StoreLogsAsync(logs)
		return nil
	}
	return l.Log.StoreLogs(logs)
}

// overlapsSync reports whether raft may replicate entries while this node is still syncing them
// (Ongaro's dissertation, 10.2.1). It runs on raft's main goroutine.
//
// Raft then counts the leader's copy too early. That is safe while a quorum needs a follower,
// because the transport holds back a follower's reply until the leader's copy is durable. A
// configuration entry is synced first, since it may leave the leader as the only voter.
func (r *Replica) overlapsSync(logs []*raft.Log) bool {
	return r.ServingTerm() == logs[0].Term && r.IsLeader() && !r.SoleVoter() &&
		!slices.ContainsFunc(logs, func(l *raft.Log) bool { return l.Type != raft.LogCommand })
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
	if err != nil && l.stable.failure() != nil {
		*log = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	return err
}

type failStopStable struct {
	*storage.Votes
	failure func() error
}

func (s failStopStable) Set(k, v []byte) error {
	if err := s.failure(); err != nil {
		return err
	}
	return s.Votes.Set(k, v)
}

// beforeWrite must succeed before the log or the snapshots change.
func (s failStopStable) beforeWrite() error {
	if err := s.failure(); err != nil {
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
	if sync := s.stable.BeforeWrite; sync != nil { // in simulated time, two snapshots would get one name
		sync()
	}
	return s.SnapshotStore.Create(v, index, term, c, ci, t)
}

type failStopFSM struct {
	replica    *Replica
	restoreErr error // of the last Restore
}

func (f *failStopFSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

func (f *failStopFSM) ApplyBatch(logs []*raft.Log) []any {
	if err := f.replica.guard(func() error { return f.replica.Apply(logs) }); err != nil {
		f.replica.Env.Fatal(err)
	}
	return make([]any, len(logs))
}

func (f *failStopFSM) Snapshot() (raft.FSMSnapshot, error) {
	s := failStopSnapshot{replica: f.replica}
	err := f.replica.guard(func() (err error) {
		s.FSMSnapshot, err = f.replica.Snapshot()
		return err
	})
	return s, err
}

func (f *failStopFSM) Restore(r io.ReadCloser) error {
	return f.replica.guard(func() error {
		f.restoreErr = f.replica.Restore(r)
		return f.restoreErr
	})
}

type failStopSnapshot struct {
	raft.FSMSnapshot
	replica *Replica
}

func (s failStopSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.replica.guard(func() error { return s.FSMSnapshot.Persist(sink) }); err != nil {
		return err
	}
	return s.replica.Env.Failure() // discards a snapshot that was in progress
}
