package membership

import (
	"context"
	"slices"
	"time"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/proposal"
	"coordd/raftfsm/internal/replica"
)

const (
	// keptTombstones is how many of the latest removals stay in the registry.
	keptTombstones = 32
	// pruneInterval is also how long a tombstone is kept at least, for the groups to clean up after the node.
	pruneInterval = time.Minute
)

// Pruner drops what a group keeps about nodes that were removed long ago, while this node leads
// it. One goroutine uses it.
type Pruner struct {
	*View
	Replica *replica.Replica
	Writes  *proposal.Leader

	last time.Time
}

// Step prunes if it is time to. After an error the next step tries again.
func (p *Pruner) Step() {
	if time.Since(p.last) < pruneInterval {
		return
	}
	p.last = time.Now()
	ctx, cancel := context.WithTimeout(p.Context, cluster.ChangeTimeout)
	defer cancel()
	err := p.dropWindows(ctx)
	if err == nil && p.Replica.ID == meta {
		err = p.dropTombstones(ctx)
	}
	if err != nil {
		p.Log.Debug("removed nodes could not be pruned", "group", p.Replica.ID, "error", err)
	}
}

// dropTombstones deletes the oldest tombstones of nodes that no group has any more.
func (p *Pruner) dropTombstones(ctx context.Context) error {
	ids := p.Registry.Removed()
	slices.SortStableFunc(ids, func(a, b string) int { return p.Registry.RemovedAt(a).Compare(p.Registry.RemovedAt(b)) })
	for _, id := range ids[:max(0, len(ids)-keptTombstones)] {
		if time.Since(p.Registry.RemovedAt(id)) < pruneInterval || p.isListed(id) || p.confirmLeft(ctx, id) != nil {
			continue
		}
		if err := p.Registry.Forget(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// isListed reports whether the placement or any group names a node. An abandoned group cannot drop one.
func (p *Pruner) isListed(id string) bool {
	placement := p.Registry.Placement()
	for group := range uint32(placement.Groups + 1) {
		if slices.Contains(placement.Replicas[group], id) || cluster.HasServer(p.Groups.Servers(group), id) {
			return true
		}
	}
	return false
}

// dropWindows deletes the deduplication windows of nodes whose tombstones are gone.
func (p *Pruner) dropWindows(ctx context.Context) error {
	origins := slices.DeleteFunc(slices.Clone(p.Replica.Origins()), p.isKnownOrigin)
	if len(origins) == 0 {
		return nil
	}
	if err := p.Registry.Sync(ctx); err != nil { // one may belong to a node that has just joined
		return err
	}
	var sections []entry.Section
	for _, origin := range slices.DeleteFunc(origins, p.isKnownOrigin) {
		p.Writes.Forget(origin)
		sections = append(sections, entry.Section{Origin: origin})
	}
	return p.Replica.Commit(entry.Forget, p.Replica.Clock.Now(), 0, sections...)
}

func (p *Pruner) isKnownOrigin(origin string) bool {
	id, _ := proposal.NodeOf(origin)
	return !p.isUnknown(id)
}
