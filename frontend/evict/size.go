package evict

import (
	"sync"
	"sync/atomic"
	"time"

	"coordd/store"
)

// EmptyNode is the least size, in bytes, that the data counts as under noeviction. As in Redis, a limit
// such as "maxmemory 1" therefore refuses even the first write.
const EmptyNode = 64 << 10

// busyTimeout is how long eachIdle waits for a group that is executing a command.
const busyTimeout = 20 * time.Millisecond

// size is the result of measuring a replica, in bytes.
type size struct {
	data         int64
	coordination int64 // the part of data that is coordination state
	history      int64 // of CHANGES; not part of data
}

// measure updates g.size. Writes may run between its steps.
func (g *group) measure() {
	g.mu.Lock()
	defer g.mu.Unlock()
	m := &g.meter
	var bytes int64
	for complete := false; !complete; {
		g.Engine.Inspect(g.Log.Now(), func(tx *store.Tx) { bytes, complete = m.Measure(tx) })
	}
	g.size.Store(&size{data: bytes - m.ChangeHistory(), coordination: m.Coordination(), history: m.ChangeHistory()})
}

// Used returns the estimated size of the data in bytes. It leaves out the history of CHANGES, for which
// no key is evicted and no write refused. It waits for running commands.
func (e *Evictor) Used() int64 {
	groups := e.hosted()
	e.pacer.measuring()
	for _, g := range groups {
		g.measure()
	}
	return e.total.update(groups)
}

// measureNear measures the data if it may be above a limit.
func (e *Evictor) measureNear(limit int64) {
	groups, near := e.hosted(), e.pacer.mayExceed(e.LastUsed(), limit)
	if near {
		e.pacer.measuring()
	}
	eachIdle(groups, func(g *group) {
		if near || g.copied() {
			g.measure()
		}
	})
	e.total.update(groups)
}

func (g *group) copied() (copied bool) {
	g.withMeter(func(m *store.Meter, tx *store.Tx) { copied = m.Copied(tx) })
	return copied
}

// eachIdle calls f for the groups concurrently. It leaves behind a call that waits for a slow command, and
// skips that group until the call has returned, because the other groups can grow meanwhile.
func eachIdle(groups []*group, f func(*group)) {
	done, started := make(chan struct{}, len(groups)), 0
	for _, g := range groups {
		if g.awaited.CompareAndSwap(false, true) {
			started++
			go func() {
				f(g)
				g.awaited.Store(false)
				done <- struct{}{}
			}()
		}
	}
	timeout := time.After(busyTimeout)
	for range started {
		select {
		case <-done:
		case <-timeout:
			return
		}
	}
}

// totalSize is the sum of the replicas' last sizes.
type totalSize struct {
	mu   sync.Mutex // keeps an older sum from replacing a newer one
	last atomic.Pointer[size]
}

func (t *totalSize) update(groups []*group) (data int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var sum size
	for _, g := range groups {
		s := g.size.Load()
		if s == nil {
			continue
		}
		sum.data += s.data
		sum.coordination += s.coordination
		sum.history += s.history
	}
	t.last.Store(&sum)
	return sum.data
}

// LastUsed returns the latest result of Used without taking a lock. Run keeps it current while
// the data is evicted or may be above the limit.
func (e *Evictor) LastUsed() int64 { return e.total.last.Load().data }

// ChangeHistory returns the bytes that the last call of Used has left out.
func (e *Evictor) ChangeHistory() int64 { return e.total.last.Load().history }

// LastGroupSize returns the estimated bytes of one replica's state, if it serves and has been measured. It does not block.
func (e *Evictor) LastGroupSize(index int) (bytes int64, ok bool) {
	for _, g := range e.hosted() {
		if s := g.size.Load(); g.Index == index && s != nil {
			return s.data + s.history, true
		}
	}
	return 0, false
}
