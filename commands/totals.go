package commands

import (
	"coordd/commands/internal/coordination/lock"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/coordination/queue"
	"coordd/store"
)

// Totals summarize the state of a group over all databases.
type Totals struct {
	store.Totals
	Keys, ExpiringKeys int
	LockWaiters        int
	Queue              QueueTotals
	Pool               PoolTotals // by the states and pools that POOLSCAN FULL shows

	Leases, Watches, HistoryBytes int // left to the packages of those features
	OnceSessions, OnceBytes       int // see OnceUsage
}

// QueueTotals are sums of what QUEUEINFO reports.
type QueueTotals = queue.Totals

// QueueSummary describes one queue.
type QueueSummary = queue.Summary

// PoolTotals are sums of what POOLSCAN FULL reports.
type PoolTotals = pick.Totals

// PoolSummary describes one pool.
type PoolSummary = pick.Summary

// totalsPage is the number of keys that Totals visits while apply waits.
const totalsPage = 256

// Totals scans the local state. prefix is as in Pools. It releases the engine lock after each page, so like SCAN it
// sees no single moment. It calls proceed between pages and gives up if that returns false.
func (e *Engine) Totals(prefix string, proceed func() bool) (t Totals, complete bool) {
	walk := func(db int, page pageFunc) bool { return e.walk(db, page, proceed) }
	addKeys := func(tx *store.Tx, cursor uint64, count int) uint64 { return tx.AddTotals(&t.Totals, cursor, count) }
	addPools := func(tx *store.Tx, cursor uint64, count int) uint64 {
		return t.Pool.AddSelected(tx, pick.Selection{Pattern: "*", Prefix: prefix}, cursor, count)
	}
	for db := range store.Databases {
		keys, expiring := e.Keys(db)
		t.Keys, t.ExpiringKeys = t.Keys+keys, t.ExpiringKeys+expiring
		if !walk(db, addKeys) || !walk(db, addPools) || !walk(db, t.Queue.AddRegistered) || !walk(db, t.Queue.AddUnregistered) {
			return t, false
		}
	}
	complete = walk(0, func(tx *store.Tx, cursor uint64, count int) uint64 {
		return lock.AddWaiters(tx, &t.LockWaiters, cursor, count)
	})
	return t, complete
}

// Queues visits the queues whose names match a glob pattern. It scans like Totals.
func (e *Engine) Queues(pattern string, proceed func() bool, visit func(QueueSummary)) (complete bool) {
	page := func(tx *store.Tx, cursor uint64, count int) uint64 {
		return queue.Summarize(tx, pattern, cursor, count, visit)
	}
	return e.walkAll(page, proceed)
}

// Pools is Queues for pools. Any set or sorted set in database 0 that starts with prefix counts as one, unless that is empty.
func (e *Engine) Pools(pattern, prefix string, proceed func() bool, visit func(PoolSummary)) (complete bool) {
	page := func(tx *store.Tx, cursor uint64, count int) uint64 {
		return pick.Summarize(tx, pick.Selection{Pattern: pattern, Prefix: prefix}, cursor, count, visit)
	}
	return e.walkAll(page, proceed)
}

func (e *Engine) walkAll(page pageFunc, proceed func() bool) (complete bool) {
	for db := range store.Databases {
		if !e.walk(db, page, proceed) {
			return false
		}
	}
	return true
}

type pageFunc func(tx *store.Tx, cursor uint64, count int) (next uint64)

// walk calls page until it returns the cursor 0, or proceed returns false.
func (e *Engine) walk(db int, page pageFunc, proceed func() bool) (complete bool) {
	for cursor := uint64(0); ; {
		e.Inspect(0, func(tx *store.Tx) { cursor = page(tx.On(db), cursor, totalsPage) })
		if cursor == 0 || !proceed() {
			return cursor == 0
		}
	}
}
