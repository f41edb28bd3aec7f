package commands

import (
	"context"
	"errors"

	"coordd/resp"
)

// ErrOverdue means that a read of a Snapshot depends on a backlog of expiry. That has ended by now.
var ErrOverdue = errors.New("commands: the snapshot has a backlog of expiry")

// Snapshot is the state of an engine, kept for one later read. Apply does not wait for it.
type Snapshot struct{ views Views }

// Snapshot follows a read index that has returned now. The caller must Release the result.
func (e *Engine) Snapshot(ctx context.Context, now int64) (*Snapshot, error) {
	s := &Snapshot{e.Views(now, 0)}
	if e.advance != nil {
		if err := e.advance(ctx, now); err != nil {
			return nil, err
		}
		s.views.ctx = ctx // for awaitExpiry
	}
	e.mu.RLock()
	defer e.mu.RUnlock()
	s.views.snapshot = e.beginView(now, 0, 0)
	s.views.snapshot.View().Detach()
	return s, nil
}

// Read runs an encoded transaction that only reads, on database 0.
func (s *Snapshot) Read(seed uint64, cmd []byte) (resp.Reply, error) {
	s.views.snapshot.Seed(seed)
	replies, err := s.views.RunEncoded(seed, [][]byte{cmd})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// Release does nothing for a nil Snapshot, or after Read.
func (s *Snapshot) Release() {
	if s != nil && s.views.snapshot != nil {
		s.views.snapshot.View().Release()
		s.views.snapshot = nil
	}
}
