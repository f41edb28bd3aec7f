package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"coordd/client"
	"coordd/internal/wait"
)

const (
	// waiterPool shrinks the Go client's limit on waiters to its minimum of 8.
	waiterPool = 12
	// manyWaiters exceeds that limit and the client's 16 turns together.
	manyWaiters = 30
	rivalCount  = 3
	rivalHold   = 200 * time.Millisecond
	// mostPassed is how many grants a waiter may see go to others. Each rival is ahead of it once, and
	// may be again while its requests are on their way, or while it waits up to a second for a turn.
	mostPassed = 3 * rivalCount
)

// Waiters returns the crew that checks that a Go client gets its turn at a busy lock, however many other
// locks it is waiting for.
func Waiters() Crew {
	return &owners{requests: "wait of the Go client", clients: 1, newClient: func(c keyOwner) func() {
		return func() { waitForBusyLock(c) }
	}}
}

func waitForBusyLock(c keyOwner) {
	began := time.Now()
	var programs sync.WaitGroup
	defer programs.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	db, rival := c.dialGo(ctx, waiterPool), c.dialGo(ctx, 0)
	key := fmt.Sprint("busy:", c.nextID.Add(1))
	if db == nil || rival == nil {
		return
	}
	standing := draw(c.worker, 0, 1, waiterPool, manyWaiters)
	taken := numbered(key+":taken:", standing)
	for _, name := range taken {
		if _, f := c.exactlyOnce([]string{"LOCK", name, c.owner, millis(time.Hour)}); f != answered {
			return
		}
	}
	// Workload.Hold can begin during those requests. Waiters that had started would go on writing.
	for _, name := range taken {
		programs.Go(func() { _, _ = client.Acquire(ctx, db, name, client.LockConfig{}) }) // fails with ctx
	}
	var calmGrants atomic.Int64
	for range rivalCount {
		programs.Go(func() {
			takeInTurns(ctx, rival, key, func() {
				if c.Board.calmSince(began) || c.Board.calmSince(time.Now().Add(-clientRecovery)) {
					calmGrants.Add(1)
				}
			})
		})
	}
	time.Sleep(2 * rivalHold)
	calmGrants.Store(0)
	var served atomic.Bool
	programs.Go(func() { takeInTurns(ctx, db, key, func() { served.Store(true) }) })
	c.awaitCalm(3*clientRecovery, func() bool { return served.Load() || calmGrants.Load() > mostPassed })
	c.crew.answered.Add(1)
	if !served.Load() {
		c.Fault("starved waiter: %s went to others %d times, while a client with %d other waiters asked for it", key, calmGrants.Load(), standing)
	}
}

// takeInTurns acquires and releases a lock until ctx ends.
func takeInTurns(ctx context.Context, db *client.Client, key string, granted func()) {
	for wait.Sleep(ctx, dialPause) {
		lock, err := client.Acquire(ctx, db, key, client.LockConfig{})
		if err != nil {
			continue
		}
		granted()
		wait.Sleep(ctx, rivalHold)
		_ = lock.Unlock() // or it expires
	}
}
