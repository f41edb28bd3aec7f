package leadership

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
)

// drainFileName, in the data directory, holds the node's ID while it is drained. After a
// restart the registry is out of date until there is a leader, which is too late for the
// first election. Losing the file costs at most one handover, so it is not synced.
const drainFileName = "drained"

// Drain keeps this node from leading while the registry marks it as drained.
type Drain struct {
	path, nodeID string
	registry     *registry.Client
	log          *slog.Logger

	mu      sync.Mutex  // held while the file is changed
	present atomic.Bool // the file is
}

// NewDrain reads the drain state from a data directory.
func NewDrain(dir, nodeID string, r *registry.Client, log *slog.Logger) *Drain {
	d := &Drain{path: filepath.Join(dir, drainFileName), nodeID: nodeID, registry: r, log: log}
	id, err := os.ReadFile(d.path)
	d.present.Store(err == nil && string(id) == nodeID)
	return d
}

// Active reports whether this node is drained.
func (d *Drain) Active() bool { return d.present.Load() || d.registry.IsDrained(d.nodeID) }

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
		err = os.WriteFile(d.path, []byte(d.nodeID), 0o600)
	default:
		d.log.Info("this node is no longer drained")
		err = os.Remove(d.path)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		d.log.Warn("cannot record the drain state for the next start", "error", err)
	}
	return nil
}

// Enforce hands over every group that this node leads while it is drained, until ctx ends.
func (d *Drain) Enforce(ctx context.Context, groups func() []*Group) {
	for pause := cluster.PollInterval; wait.Sleep(ctx, pause); {
		if d.present.Load() != d.registry.IsDrained(d.nodeID) {
			ctx, cancel := context.WithTimeout(ctx, monitor.ProbeTimeout)
			_ = d.Sync(ctx) // without a leader, the next round tries again
			cancel()
		}
		if pause = cluster.PollInterval; !d.Active() {
			continue
		}
		var transfers sync.WaitGroup
		for _, g := range groups() {
			if g.Leads() {
				pause = cluster.MembershipInterval // lets the election finish before another attempt
				transfers.Go(g.yield)
			}
		}
		transfers.Wait()
	}
}

// yield transfers leadership to an eligible voter once one has caught up. An earlier
// transfer would only block writes.
func (g *Group) yield() {
	if next, found := g.successor(g.eligibleVoters()); found {
		if _, ok := g.keepsUp(next.Member); ok {
			g.logFailure(g.Transfer(next.Member))
		}
	}
}
