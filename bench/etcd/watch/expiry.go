package main

import (
	"fmt"
	"sync/atomic"
	"time"

	"coordd/integration/cluster"
)

const (
	probeInterval = 2 * time.Millisecond // between reads, and between writes
	minProbes     = int(time.Second / probeInterval)
	trialShare    = 10 // one in so many leases is granted first, to predict how long all take
	leadMargin    = 3 * time.Second
)

type massExpiry struct {
	took          time.Duration
	reads, writes latencies
}

func (m massExpiry) String() string {
	return fmt.Sprintf("done in %.2f s; reads %v; writes %v", m.took.Seconds(), m.reads, m.writes)
}

// expiry measures how long leases with a common deadline take to end, and what other
// clients notice.
func (b *benchmark) expiry() {
	n := b.scaled(leaseCount)
	work := fmt.Sprintf("%d leases ending together", n)
	coordd, etcd, ok := compare(b, work, func(t cluster.T, s system) massExpiry { return measureExpiry(t, s, n) })
	if ok {
		row(work, coordd.String(), "etcd: "+etcd.String())
	}
}

func measureExpiry(t cluster.T, s system, n int) (m massExpiry) {
	readers, writers := connectEvenly(t, s, connections/2), connectEvenly(t, s, connections/2)
	watcher := connectToLeader(t, s, 1)
	deadline := grantUntilDeadline(t, s, n)
	var lastEvent time.Time
	waitForEnds := startWatchers(t, watcher, n, func(int, []string) { lastEvent = time.Now() })
	if late := time.Since(deadline.Add(-leadMargin / 2)); late > 0 {
		t.Fatalf("%s: granting the leases took %v longer than predicted", t.Name(), late)
	}
	var done atomic.Bool
	defer done.Store(true)
	more := func(i int) bool { return i < minProbes || !done.Load() }
	waitForReads := background(t, "reading", func() (err error) {
		m.reads, err = openLoop(readers, deadline, probeInterval, more, func(c client, _ int) error { return c.get("other") })
		return err
	})
	waitForWrites := background(t, "writing", func() (err error) {
		m.writes, err = openLoop(writers, deadline, probeInterval, more, func(c client, i int) error { return c.put("other", value(int64(i))) })
		return err
	})
	time.Sleep(time.Until(deadline))
	waitForEnds(drainTimeout)
	done.Store(true)
	waitForReads(drainTimeout)
	waitForWrites(drainTimeout)
	m.took = max(0, lastEvent.Sub(deadline))
	return m
}

// grantUntilDeadline creates n leases that all end at the returned time.
func grantUntilDeadline(t cluster.T, s system, n int) time.Time {
	clients, ignore := connectToLeader(t, s, connections), func(int, []string) {}
	began := time.Now()
	grantLeases(t, clients, "trial/", n/trialShare, func() time.Duration { return time.Hour }, ignore)
	deadline := time.Now().Add(time.Since(began)*trialShare*3/2 + leadMargin)
	grantLeases(t, clients, watchedPrefix, n, func() time.Duration { return max(time.Until(deadline), time.Second) }, ignore)
	return deadline
}
