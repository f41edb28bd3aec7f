package monitor

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/storage"
)

const directoryCheckInterval = 2 * time.Second

// Directory notices when the data directory is deleted, moved or replaced. Writes to open files go on
// succeeding then. The node keeps running, so that the data can still be backed up.
type Directory struct {
	Dir      *storage.Dir
	Replicas func() []*replica.Replica
	Log      *slog.Logger

	lost atomic.Pointer[error]
}

// Lost returns what the last check has found, or nil.
func (d *Directory) Lost() error {
	if err := d.lost.Load(); err != nil {
		return *err
	}
	return nil
}

// Run checks the directory until ctx ends.
func (d *Directory) Run(ctx context.Context) {
	wait.EveryTick(ctx, directoryCheckInterval, func() {
		previous, err := d.Lost(), d.Check()
		d.lost.Store(&err)
		switch {
		case err != nil && previous == nil:
			d.Log.Error("the data directory is lost, and a restart would not find this node's data; "+
				"run coordd backup before you stop any node, then move the directory back or replace the node", "error", err)
		case err == nil && previous != nil:
			d.Log.Warn("the data directory is back in place", "dir", d.Dir.Path)
		}
	})
}

// Check looks at the directory now.
func (d *Directory) Check() error {
	if d.Dir.InMemory() {
		return nil
	}
	if err := d.Dir.CheckLocation(); err != nil {
		return err
	}
	for _, r := range d.Replicas() {
		if err := r.Log.CheckLocation(); err != nil && !r.Closed() { // a replica that has moved is closed, then deleted
			return err
		}
	}
	return nil
}
