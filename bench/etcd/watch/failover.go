package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"coordd/integration/cluster"
)

const (
	leaseCount    = 50_000
	leaseTTL      = 10 * time.Second
	renewInterval = 3 * time.Second
	renewBatches  = 30 // per connection and interval
	grantBatch    = 20
	afterKill     = 2 * leaseTTL // longer than an election and a full TTL after it
)

// grantLeases creates n leases with one key each. ttl is asked before each batch, and
// granted is called after it.
func grantLeases(t cluster.T, clients []client, prefix string, n int, ttl func() time.Duration, granted func(client int, ids []string)) {
	check(t, "granting leases", parallel(len(clients), func(i int) error {
		var keys []string
		for k := i; k < n; k += len(clients) {
			keys = append(keys, prefix+strconv.Itoa(k))
		}
		for batch := range slices.Chunk(keys, grantBatch) {
			ids, err := clients[i].grant(ttl(), batch)
			if err != nil {
				return err
			}
			granted(i, ids)
		}
		return nil
	}))
}

// A renewer keeps leases alive over one connection to the leader.
type renewer struct {
	system  system
	renewed *atomic.Int64

	mu      sync.Mutex // guards all below
	batches [renewBatches][]string
	count   int
}

func (r *renewer) add(ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		r.batches[r.count%renewBatches] = append(r.batches[r.count%renewBatches], id)
		r.count++
	}
}

// run renews each batch once per interval until ctx ends.
func (r *renewer) run(ctx context.Context, due time.Time) {
	for next := 0; ctx.Err() == nil; time.Sleep(renewInterval / renewBatches) {
		leader := findLeader(r.system)
		if leader < 0 {
			continue
		}
		c, err := r.system.connect(leader)
		if err != nil {
			continue
		}
		stop := context.AfterFunc(ctx, c.close)
		for {
			time.Sleep(time.Until(due))
			r.mu.Lock()
			ids := r.batches[next]
			r.mu.Unlock()
			if ctx.Err() != nil || c.renew(ids) != nil {
				break
			}
			r.renewed.Add(int64(len(ids)))
			next, due = (next+1)%renewBatches, due.Add(renewInterval/renewBatches)
		}
		if stop() {
			c.close()
		}
	}
}

type survival struct {
	lost     int
	renewals rate
}

func (s survival) String() string { return fmt.Sprintf("%d lost (renewals: %v)", s.lost, s.renewals) }

// failover counts the leases that end although they are renewed through a leader kill.
func (b *benchmark) failover() {
	n := b.scaled(leaseCount)
	work := fmt.Sprintf("%d leases of %v, renewed every %v, through a leader kill", n, leaseTTL, renewInterval)
	coordd, etcd, ok := compare(b, work, func(t cluster.T, s system) survival { return measureFailover(t, s, n) })
	if ok {
		row(work, coordd.String(), "etcd: "+etcd.String())
	}
}

func measureFailover(t cluster.T, s system, n int) survival {
	var (
		running sync.WaitGroup
		renewed atomic.Int64
	)
	granters, renewers := connectToLeader(t, s, connections), make([]*renewer, connections)
	ctx, stop := context.WithCancel(context.Background())
	defer running.Wait()
	defer stop()
	for i := range renewers {
		renewers[i] = &renewer{system: s, renewed: &renewed}
		first := time.Now().Add(time.Duration(i) * renewInterval / renewBatches / connections)
		running.Go(func() { renewers[i].run(ctx, first) })
	}
	grantLeases(t, granters, watchedPrefix, n, func() time.Duration { return leaseTTL }, func(i int, ids []string) { renewers[i].add(ids) })
	renewed.Store(0)
	began := time.Now()
	time.Sleep(renewInterval)
	s.kill(t, awaitLeader(t, s))
	time.Sleep(afterKill)
	renewals := rate(float64(renewed.Load()) / time.Since(began).Seconds())
	alive, err := connectToLeader(t, s, 1)[0].countKeys()
	check(t, "counting keys", err)
	return survival{n - alive, renewals}
}
