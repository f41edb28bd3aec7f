package readindex

import (
	"context"
	"time"

	"coordd/internal/stall"
)

// maxBusyLag is how late a replica may have begun a slow command. Beyond that it is catching up.
const maxBusyLag = 10 * time.Second

// Busy implements raftfsm.Group.Busy.
func (rd *Reader) Busy(ctx context.Context) bool {
	r := rd.replica
	machine, timed := r.Machine.(stall.Timed)
	if !timed || !r.Loaded() {
		return false
	}
	running, stamp := machine.Stall().Slow(), r.LogTime()
	if running == 0 {
		return false
	}
	p, err := rd.readIndex(ctx)
	lag := time.Duration(p.now-stamp)*time.Millisecond - running
	return err == nil && r.Raft.LastIndex() >= p.index && lag <= maxBusyLag
}
