package storage

import (
	"errors"

	"coordd/internal/longlock"
)

// errSuperseded keeps raft from recording a local snapshot that was discarded.
var errSuperseded = errors.New("a newer snapshot was installed from the leader")

// snapshotOrder keeps raft's snapshot index from going backwards. hashicorp/raft takes
// local snapshots and installs the leader's on different goroutines, and records whichever
// finishes last. If that is the older one, the node cannot find the entry that precedes its
// log, and as a leader it sends followers the same snapshot forever.
type snapshotOrder struct {
	taking longlock.Mutex // held for the whole of a local snapshot

	mu     longlock.Mutex // guards all below; held while a snapshot is committed
	newest uint64         // highest index committed since the start
	local  *localSnapshot // in progress, or nil
}

// localSnapshot is the progress of a snapshot of this node's own state.
type localSnapshot struct {
	committed  bool
	superseded bool
	recorded   chan struct{} // closed once raft is done with it
}

// takeLocal runs take, which has raft take a snapshot and waits for it. Being
// superseded is a success: the newer snapshot covers the same entries.
func (o *snapshotOrder) takeLocal(take func() error) error {
	o.taking.Lock()
	defer o.taking.Unlock()
	local := &localSnapshot{recorded: make(chan struct{})}
	o.mu.Lock()
	o.local = local
	o.mu.Unlock()

	err := take()
	close(local.recorded)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.local = nil
	if local.superseded {
		return nil
	}
	return err
}

// commit runs finish, which makes the snapshot at index durable. A local snapshot older
// than an installed one gets errSuperseded instead. An installed one first waits until
// raft has recorded a local one that was committed before it.
func (o *snapshotOrder) commit(index uint64, isLocal bool, finish func() error) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.local == nil:
	case isLocal && index < o.newest:
		o.local.superseded = true
		return errSuperseded
	case isLocal:
		o.local.committed = true
	case o.local.committed:
		<-o.local.recorded
	}
	if err := finish(); err != nil {
		return err
	}
	o.newest = max(o.newest, index)
	return nil
}
