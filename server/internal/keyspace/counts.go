package keyspace

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/admin"
	"coordd/internal/slots"
	"coordd/internal/wait"
	"coordd/server/internal/shards"
	"coordd/store"
)

const (
	countTimeout  = time.Second
	countInterval = 10 * time.Millisecond // between attempts during a slot move
)

// groupCounts is one group's part of admin.Keyspace. Nodes exchange it as JSON, with the slots in its first element.
type groupCounts [store.Databases]struct {
	Keys, Expires, Subexpiry int
	TotalTTL                 float64
	Slots                    *slots.Set `json:",omitempty"` // those counted exactly; nil if unknown
}

func countKeys(_ context.Context, r shards.Replica, _ struct{}) (groupCounts, error) {
	return countEngine(r.Engine, r.Raft.Now()), nil
}

func countEngine(e *commands.Engine, now int64) (counts groupCounts) {
	var (
		before, after  slots.Set
		purging, timed bool
	)
	e.Inspect(0, func(tx *store.Tx) { before, purging = *tx.Slots().Owned(), tx.Slots().Purging() })
	for db := range counts {
		c := &counts[db]
		c.Subexpiry = e.KeysWithExpiringMembers(db)
		if c.Keys, c.Expires = e.Keys(db); c.Expires > 0 {
			c.TotalTTL = e.TotalTTL(db, now)
		}
		timed = timed || c.Expires+c.Subexpiry > 0
	}
	e.Inspect(0, func(tx *store.Tx) { after = *tx.Slots().Owned() })
	if counts[0].Slots = &after; before != after || purging && timed {
		counts[0].Slots = &slots.Set{}
	}
	return counts
}

// Counts implements admin.Config.Keyspace. INFO must work during an outage, so groups
// without a local replica or a reachable leader are left out. So are those that are replaying
// their log, since a slow entry holds the engine's lock.
func (k *Reader) Counts(groups core.GroupSet) admin.Keyspace {
	ctx, cancel := context.WithTimeout(k.Running, countTimeout)
	defer cancel()
	return sumCounts(ctx, func() []groupCounts {
		parts := make([]groupCounts, k.Topology.ActiveGroups())
		var wg sync.WaitGroup
		for id, part := range shards.ByID(parts) {
			count := func() { *part, _ = askReplica(ctx, k.Raft, id, keyCountsCall, countKeys, struct{}{}) }
			switch r, hosted := k.Raft.Replica(id); {
			case !shards.Set(groups).Has(id), hosted && r.Raft.Replaying():
			case hosted:
				count()
			case k.Raft.HasLeader(id) || k.Topology.ExpectsLeader(id):
				wg.Go(count)
			}
		}
		wg.Wait()
		return parts
	})
}

// sumCounts reads all groups again while a move makes them miss or repeat slots, until ctx ends.
func sumCounts(ctx context.Context, read func() []groupCounts) (total admin.Keyspace) {
	parts := read()
	for moving(parts) && wait.Sleep(ctx, countInterval) {
		if again := read(); ctx.Err() == nil {
			parts = again
		}
	}
	for _, part := range parts {
		for db, c := range part {
			total[db].Keys += c.Keys
			total[db].Expires += c.Expires
			total[db].TotalTTL += c.TotalTTL
			total[db].Subexpiry += c.Subexpiry
		}
	}
	return total
}

// moving reports whether a slot was counted twice, or by no group although all have answered.
func moving(parts []groupCounts) bool {
	var covered slots.Set
	answered := true
	for _, part := range parts {
		switch set := part[0].Slots; {
		case set == nil:
			answered = false
		case covered.Intersect(*set).Len() > 0:
			return true
		default:
			covered = covered.Union(*set)
		}
	}
	return answered && covered.Len() < slots.Count
}
