package wait

import (
	"context"
	"time"
)

// Tick is the period of an idle node's checks. Waking the process costs far more CPU time than a
// check, so they all run at the clock's multiples of it.
const Tick = 250 * time.Millisecond

// UntilTick returns the time until the clock's next multiple of interval.
func UntilTick(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(interval).Add(interval).Sub(now)
}

// EveryTick is Every at the clock's multiples of interval, which should be a multiple of Tick.
func EveryTick(ctx context.Context, interval time.Duration, f func()) {
	for tick := time.After(UntilTick(interval)); ; f() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		pause := UntilTick(interval)
		if pause < interval/64 { // timers follow another clock than the ticks, and this one was early
			pause += interval
		}
		tick = time.After(pause)
	}
}

// Activity is notified whenever a node's state may have changed. It paces the checks that must
// follow a change sooner than the next Tick. The zero value is ready to use.
type Activity struct{ Broadcast }

// Poll calls check until it returns false or ctx ends: at once, at every Tick, and when wake is
// ready, which may be nil. While there are notifications, it runs at the multiples of interval instead.
func (a *Activity) Poll(ctx context.Context, interval time.Duration, wake <-chan struct{}, check func() (again bool)) {
	timer := time.NewTimer(Tick)
	defer timer.Stop()
	for busy := false; ctx.Err() == nil; {
		notified := a.Next()
		if !check() {
			return
		}
		sleep := func(interval time.Duration, interrupt <-chan struct{}) (interrupted bool) {
			timer.Reset(UntilTick(interval))
			select {
			case <-interrupt:
				return true
			case <-timer.C:
			case <-wake:
			case <-ctx.Done():
			}
			return false
		}
		if busy || sleep(Tick, notified) { // a busy node need not wake for the notification too
			sleep(interval, nil)
		}
		busy = IsClosed(notified)
	}
}

// Every is Poll for a check that runs until ctx ends.
func (a *Activity) Every(ctx context.Context, interval time.Duration, f func()) {
	a.Poll(ctx, interval, nil, func() bool {
		f()
		return true
	})
}
