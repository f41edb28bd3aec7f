package isolation

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

const (
	ttl           = "3000" // ms
	renewInterval = time.Second
)

// bystander holds a lock through the leader and a lease through the offender's node. On Redis
// both are keys with a TTL. It also reads a key of its own through the offender's node.
type bystander struct {
	done    chan struct{}
	holders sync.WaitGroup

	mu    sync.Mutex // guards all below
	worst time.Duration
	harm  []string
}

func startBystander(o *offender) *bystander {
	t, b := o.t, &bystander{done: make(chan struct{})}
	for _, what := range []string{"lock", "lease"} {
		addr, take := o.leader, []string{"LOCK", "bystander", "me", ttl}
		if what == "lease" {
			addr, take = o.addr, []string{"LEASE", "GRANT", ttl}
		}
		if o.redis {
			take = []string{"SET", "bystander:" + what, "me", "PX", ttl}
		}
		c := dial(t, addr)
		taken, err := c.Do(take...)
		if err != nil || taken.IsError() {
			t.Fatalf("%s: %v %s", take[0], err, taken.Str)
		}
		renew, want := take, taken.Int
		switch take[0] {
		case "LEASE":
			renew = []string{"LEASE", "RENEW", taken.Str}
			want, _ = strconv.ParseInt(ttl, 10, 64)
		case "SET":
			renew, want = []string{"PEXPIRE", take[1], ttl}, 1
		}
		b.holders.Go(func() { b.hold(c, what, renew, want) })
	}
	reader := dial(t, o.addr)
	b.holders.Go(func() { b.read(reader) })
	time.Sleep(renewInterval * 9 / 10) // so that the mistake meets the first renewal
	return b
}

// hold renews every second, and once more at the end.
func (b *bystander) hold(c *cluster.Client, what string, renew []string, want int64) {
	for sent, last, harm := time.Now(), false, ""; !last && harm == ""; {
		select {
		case <-b.done:
			last = true
		case <-time.After(time.Until(sent.Add(renewInterval))):
		}
		sent = time.Now()
		switch got, err := c.Do(renew...); {
		case err != nil:
			harm = what + " unanswered"
		case got.IsError() && !strings.HasPrefix(got.Str, "NOLEASE"):
			harm = what + " refused: " + strings.Fields(got.Str)[0]
		case got.Int != want:
			harm = what + " lost"
		}
		b.mu.Lock()
		if b.worst = max(b.worst, time.Since(sent)); harm != "" {
			b.harm = append(b.harm, harm)
		}
		b.mu.Unlock()
	}
}

// read only adds to the latency. The holders report the harm.
func (b *bystander) read(c *cluster.Client) {
	for err := error(nil); err == nil; {
		select {
		case <-b.done:
			return
		case <-time.After(renewInterval / 20):
		}
		sent := time.Now()
		_, err = c.Do("GET", "bystander:unrelated")
		b.mu.Lock()
		b.worst = max(b.worst, time.Since(sent))
		b.mu.Unlock()
	}
}

// stop returns the longest wait for a renewal or read, and what has gone wrong.
func (b *bystander) stop() (time.Duration, []string) {
	time.Sleep(renewInterval) // followers may still be applying the mistake
	close(b.done)
	b.holders.Wait()
	return b.worst, b.harm
}
