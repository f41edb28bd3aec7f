package metrics

import (
	"context"
	"runtime"
	"sync"
	"time"

	"coordd/commands"
)

const (
	countWait   = 100 * time.Millisecond // after which a scrape settles for the previous count
	restPerPage = 8 * time.Millisecond   // between counts: about 30 s for each million keys
)

// CountFunc is commands.Engine.Totals.
type CountFunc func(proceed func() bool) (totals commands.Totals, complete bool)

// Keyspace exports the totals of keys, locks, queues and pools. Run counts them when a scrape
// asks, and then rests in proportion to the work done, so frequent scrapes add no load.
type Keyspace struct {
	groups func() map[int]CountFunc
	queues VisitFunc[commands.QueueSummary]
	pools  VisitFunc[commands.PoolSummary]
	wanted chan struct{} // capacity 1

	mu        sync.Mutex    // guards all below
	pending   chan struct{} // closed when the requested count ends; nil if there is none
	last      keyCount
	restUntil time.Time
}

// keyCount is the result of one count.
type keyCount struct {
	totals map[int]commands.Totals
	queues selection[commands.QueueSummary]
	pools  selection[commands.PoolSummary]
	time   time.Time
}

// NewKeyspace returns a Keyspace over the groups that are hosted at each count.
func NewKeyspace(groups func() map[int]CountFunc, queues VisitFunc[commands.QueueSummary], pools VisitFunc[commands.PoolSummary]) *Keyspace {
	return &Keyspace{groups: groups, queues: queues, pools: pools, wanted: make(chan struct{}, 1)}
}

// Run counts on request until ctx ends.
func (k *Keyspace) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.wanted:
			k.count(ctx)
		}
	}
}

func (k *Keyspace) count(ctx context.Context) {
	var rest time.Duration
	proceed := func() bool {
		rest += restPerPage
		runtime.Gosched()
		return ctx.Err() == nil
	}
	result := keyCount{totals: map[int]commands.Totals{}}
	for id, count := range k.groups() {
		t, complete := count(proceed)
		if !complete {
			return
		}
		result.totals[id] = t
	}
	if !k.queues(proceed, result.queues.add) || !k.pools(proceed, result.pools.add) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	close(k.pending)
	result.time = time.Now()
	k.pending = nil
	k.last = result
	k.restUntil = result.time.Add(rest)
}

// latest requests a count if one is due, and returns the newest that is complete.
func (k *Keyspace) latest() keyCount {
	k.mu.Lock()
	if k.pending == nil && !time.Now().Before(k.restUntil) {
		k.pending = make(chan struct{})
		k.wanted <- struct{}{}
	}
	pending := k.pending
	k.mu.Unlock()
	if pending != nil {
		select {
		case <-pending:
		case <-time.After(countWait):
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last
}

// Collect adds the totals to a scrape.
func (k *Keyspace) Collect(s *Scrape) {
	count := k.latest()
	collectQueues(s, count.queues)
	collectPools(s, count.pools)
	s.Timestamp("keyspace_count_timestamp_seconds", "When keys, locks, queues and pools were last counted, or 0.", count.time)
	for id, t := range count.totals {
		gauge := func(name, help string, n int, labels ...string) {
			s.Gauge(name, help, float64(n), append(groupLabel(id), labels...)...)
		}
		gauge("keys", "Keys in all databases.", t.Keys)
		gauge("keys_expiring", "Keys with a TTL.", t.ExpiringKeys)
		gauge("locks", "Locks that are held.", t.Locks)
		gauge("lock_holders", "Holders, summed over all locks.", t.LockHolders)
		gauge("lock_waiters", "Waiting owners, summed over all locks.", t.LockWaiters)
		gauge("queues", "Lists that are used as queues.", t.Queue.Queues)
		gauge("queues_without_workers", "Queues that have a backlog, and whose workers have stopped asking.", t.Queue.WithoutWorkers)
		s.Gauge("queue_oldest_ready_seconds", "The longest wait of a ready item in a queue that is not paused.", float64(t.Queue.ReadyAge)/1000, groupLabel(id)...)
		for state, n := range itemsByState(t.Queue) {
			gauge("queue_items", "Items in all queues.", n, "state", state)
		}
		collectPoolTotals(s, id, t.Pool)
		gauge("leases", "Leases that the group keeps.", t.Leases)
		gauge("watches", "Keys and prefixes whose changes are recorded.", t.Watches)
		gauge("changes_history_bytes", "Size of the history of CHANGES.", t.HistoryBytes)
		gauge("once_sessions", "Sessions of ONCE.", t.OnceSessions)
		gauge("once_bytes", "Size of the sessions of ONCE and their unacknowledged replies.", t.OnceBytes)
	}
}
