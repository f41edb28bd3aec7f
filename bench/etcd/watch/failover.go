package watch

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"coordd/bench/internal/runner"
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
func (t target) grantLeases(clients []client, prefix string, n int, ttl func() time.Duration, granted func(client int, ids []string)) {
	t.Parallel(len(clients), func(i int) {
		var keys []string
		for k := i; k < n; k += len(clients) {
			keys = append(keys, prefix+strconv.Itoa(k))
		}
		for batch := range slices.Chunk(keys, grantBatch) {
			granted(i, clients[i].grant(ttl(), batch))
		}
	})
}

// A renewer keeps leases alive over one connection to the leader.
type renewer struct {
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

// run renews each batch once per interval until the part ends.
func (r *renewer) run(t target, due time.Time, renewed *atomic.Int64) {
	for next := 0; t.Context().Err() == nil; time.Sleep(renewInterval / renewBatches) {
		leader := t.sys.FindLeader()
		if leader < 0 {
			continue
		}
		for c := t.dial(t.sys.Nodes[leader]); t.Context().Err() == nil; {
			time.Sleep(time.Until(due))
			r.mu.Lock()
			ids := r.batches[next]
			r.mu.Unlock()
			if c.renew(ids) != nil {
				break
			}
			renewed.Add(int64(len(ids)))
			next, due = (next+1)%renewBatches, due.Add(renewInterval/renewBatches)
		}
	}
}

// failover counts the leases that expire although they are renewed through a leader kill.
func failover(b *runner.B) {
	n := b.Size(leaseCount)
	compare(b, fmt.Sprintf("%d leases of %v, renewed every %v, through a leader kill", n, leaseTTL, renewInterval), func(t target) string {
		var renewed atomic.Int64
		granters, renewers := t.connect(connections, t.sys.Leader()), make([]renewer, connections)
		for i := range renewers {
			first := time.Now().Add(time.Duration(i) * renewInterval / renewBatches / connections)
			t.Go(func() { renewers[i].run(t, first, &renewed) })
		}
		t.grantLeases(granters, watchedPrefix, n, func() time.Duration { return leaseTTL }, func(i int, ids []string) { renewers[i].add(ids) })
		renewed.Store(0)
		began := time.Now()
		time.Sleep(t.Span(renewInterval))
		t.sys.Leader().Proc.Kill()
		time.Sleep(t.Span(afterKill))
		renewals := float64(renewed.Load()) / time.Since(began).Seconds()
		return fmt.Sprintf("%d lost (renewals: %.0f/s)", n-t.connect(1, t.sys.Leader())[0].countKeys(), renewals)
	})
}
