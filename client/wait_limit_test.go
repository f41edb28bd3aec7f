package client

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/client/internal/failover"
	"coordd/internal/testing/short"
)

// modelWaiter returns once it has blocked for three holds of its lock without a break, or the test
// has ended. blocked counts it while it blocks.
func modelWaiter(ctx context.Context, limit *waitLimit, lock string, hold time.Duration, denied bool, blocked *atomic.Int32) {
	ctx, grant := context.WithCancel(ctx)
	defer grant()
	began := time.Now()
	var queued *time.Timer
	mayBlock := func(blocks bool) {
		if blocks && queued == nil {
			blocked.Add(1)
			queued = time.AfterFunc(3*hold, grant)
		} else if !blocks && queued != nil {
			blocked.Add(-1)
			queued.Stop()
			queued = nil
		}
	}
	defer mayBlock(false)
	limit.admit(ctx, waiter{lock: lock, wanted: ctx, mayBlock: mayBlock, view: func(context.Context) lockView {
		if denied {
			return lockView{denied: true}
		}
		return lockView{newest: 1 + int64(time.Since(began)/hold)}
	}})
}

func TestNoWaiterStarves(t *testing.T) {
	short.Skip(t)
	const slots, brief, long, never = 4, 20 * time.Millisecond, 5 * time.Second, 1000 * time.Hour
	for name, c := range map[string]struct {
		standing, busy int
		hold           time.Duration
		denied         bool
		within         time.Duration
	}{
		"free slot":        {0, 1, brief, false, 4 * brief},
		"free turn":        {slots, 1, brief, false, 4 * brief},
		"brief holds":      {1000, 1, brief, false, shortestTurn + 4*brief},
		"long holds":       {1000, 1, long, false, 5 * long},
		"many busy locks":  {64, 100, long, false, 5 * time.Minute},
		"without LOCKINFO": {64, 1, long, true, 3 * time.Minute},
	} {
		simulate(t, name, func(t *testing.T) {
			limit := newWaitLimit(slots)
			var blocked, served atomic.Int32
			for i := range c.standing {
				go modelWaiter(t.Context(), limit, fmt.Sprint("standing", i), never, c.denied, &blocked)
			}
			synctest.Wait()
			for i := range c.busy {
				go func() {
					modelWaiter(t.Context(), limit, fmt.Sprint("busy", i), c.hold, c.denied, &blocked)
					served.Add(1)
				}()
			}
			for range 100 {
				time.Sleep(c.within / 100) // simulated
				synctest.Wait()
				if n := blocked.Load(); n > slots+failover.WaitTurns {
					t.Fatalf("%d waiters block", n)
				}
			}
			if int(served.Load()) != c.busy {
				t.Errorf("%d of %d were served within %v", served.Load(), c.busy, c.within)
			}
		})
	}
}

func TestWaitersForOneLockShareOneTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := newWaitLimit(1)
		var blocked atomic.Int32
		for range 50 {
			go modelWaiter(t.Context(), limit, "door", time.Second, false, &blocked)
		}
		synctest.Wait()
		if n := blocked.Load(); n != 2 {
			t.Errorf("%d waiters block, want one with the slot and one with a turn", n)
		}
		time.Sleep(time.Hour) // simulated; all are served
		synctest.Wait()
		if left := len(limit.slots) + len(limit.turns) + len(limit.firsts.entries); left != 0 {
			t.Errorf("%d slots, turns or queues are left", left)
		}
	})
}
