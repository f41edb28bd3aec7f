package leadership

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/storage"
)

// drainFileName, in the data directory, holds the node's ID while it is drained. After a
// restart the registry is out of date until there is a leader, which is too late for the
// first election.
const drainFileName = "drained"

// Drain keeps this node from leading while the registry marks it as drained or removed, or while it yields.
type Drain struct {
	note     storage.Note
	nodeID   string
	registry *registry.Client
	yields   func() bool // see monitor.Report
	log      *slog.Logger

	mu      sync.Mutex  // held while the file is changed
	present atomic.Bool // the file is
}

// NewDrain reads the drain state from a data directory.
func NewDrain(dir *storage.Dir, nodeID string, r *registry.Client, yields func() bool, log *slog.Logger) *Drain {
	d := &Drain{note: dir.Note(drainFileName), nodeID: nodeID, registry: r, yields: yields, log: log}
	id, err := d.note.Read()
	d.present.Store(err == nil && id == nodeID)
	return d
}

// Active reports whether this node should not lead.
func (d *Drain) Active() bool {
	return d.present.Load() || d.yields() || !d.registry.MayLead(d.nodeID)
}

// Sync catches up with the registry and makes the file agree with it.
func (d *Drain) Sync(ctx context.Context) (err error) {
	if err := d.registry.Sync(ctx); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch drained := d.registry.IsDrained(d.nodeID); {
	case d.present.Swap(drained) == drained:
	case drained:
		d.log.Info("this node is drained and gives up leadership until coordd cluster undrain")
		err = d.note.Write(d.nodeID)
	default:
		d.log.Info("this node is no longer drained")
		err = d.note.Remove()
	}
	if err != nil {
		d.log.Warn("cannot record the drain state for the next start", "error", err)
	}
	return nil
}

// Enforce hands over every group that this node leads while the drain is active, until ctx ends.
func (d *Drain) Enforce(ctx context.Context, activity *wait.Activity, groups func() []*Group) {
	activity.Every(ctx, cluster.PollInterval, func() {
		if d.present.Load() != d.registry.IsDrained(d.nodeID) {
			ctx, cancel := context.WithTimeout(ctx, monitor.ProbeTimeout)
			_ = d.Sync(ctx) // without a leader, the next round tries again
			cancel()
		}
		if !d.Active() {
			return
		}
		var transfers sync.WaitGroup
		var pause time.Duration
		for _, g := range groups() {
			if g.Leads() {
				pause = cluster.MembershipInterval // lets the election finish before another attempt
				transfers.Go(g.yield)
			}
		}
		transfers.Wait()
		wait.Sleep(ctx, pause)
	})
}

// yield transfers leadership to an eligible voter once one has caught up. An earlier
// transfer would only block writes.
func (g *Group) yield() {
	if next, found := g.successor(g.eligibleVoters()); found && !next.Yields {
		if _, ok := g.keepsUp(next.Member); ok {
			g.logFailure(g.Transfer(next.Member))
		}
	}
}
