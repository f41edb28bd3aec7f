package watch

import (
	"fmt"
	"sync/atomic"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
)

const (
	probeInterval = 2 * time.Millisecond // between reads, and between writes
	minProbes     = int(time.Second / probeInterval)
	trialShare    = 10 // one in so many leases is granted first, to predict how long all take
	leadMargin    = 3 * time.Second
)

// expiry measures how long leases with a common deadline take to expire, and what other clients notice.
func expiry(b *runner.B) {
	n := b.Size(leaseCount)
	compare(b, fmt.Sprintf("%d leases ending together", n), func(t target) string {
		readers := ops(t.connectEvenly(connections/2), func(c client, _ int) { c.get("other") })
		writers := ops(t.connectEvenly(connections/2), func(c client, n int) { c.put("other", value(int64(n))) })
		watcher, deadline := t.connect(1, t.sys.Leader()), t.grantUntilDeadline(n)
		var lastEvent time.Time
		drain := t.startWatchers(watcher, n, func(int, []string) { lastEvent = time.Now() })
		if late := time.Since(deadline.Add(-leadMargin / 2)); late > 0 {
			t.Fatalf("granting the leases took %v longer than predicted", late)
		}
		var done atomic.Bool
		var reads, writes load.Sample
		more := func(i int) bool { return i < minProbes || !done.Load() }
		waitForReads := t.Go(func() { reads = load.Open(t.B, readers, load.Every(deadline, probeInterval), more) })
		waitForWrites := t.Go(func() { writes = load.Open(t.B, writers, load.Every(deadline, probeInterval), more) })
		time.Sleep(time.Until(deadline))
		drain()
		done.Store(true)
		waitForReads()
		waitForWrites()
		return fmt.Sprintf("done in %.2f s; reads %s; writes %s", max(0, lastEvent.Sub(deadline)).Seconds(), describe(reads.Latencies), describe(writes.Latencies))
	})
}

// grantUntilDeadline creates n leases that all expire at the returned time.
func (t target) grantUntilDeadline(n int) time.Time {
	clients, ignore := t.connect(connections, t.sys.Leader()), func(int, []string) {}
	began := time.Now()
	t.grantLeases(clients, "trial/", n/trialShare, func() time.Duration { return time.Hour }, ignore)
	deadline := time.Now().Add(time.Since(began)*trialShare*3/2 + leadMargin)
	t.grantLeases(clients, watchedPrefix, n, func() time.Duration { return max(time.Until(deadline), time.Second) }, ignore)
	return deadline
}
