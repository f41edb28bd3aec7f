package simulation

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/sim"
)

// hopTime is the round trip between nodes. It dwarfs all else, so simulated time counts round trips.
const hopTime = 40 * time.Millisecond

func requireHops(t *testing.T, what string, most float64, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if hops := float64(time.Since(began)) / float64(hopTime); hops > most {
		t.Errorf("%s took %.1f round trips between nodes, want at most %.1f", what, hops, most)
	}
}

func TestPopAcrossGroupsTakesFewHops(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		setRoundTrips(c, hopTime)
		keys := keysOfGroups(3)
		pop := "BRPOP " + keys[0] + " " + keys[1] + " " + keys[2] + " 1"
		for _, n := range c.Nodes {
			conn := connect(t, n)
			for _, key := range keys {
				conn.expect("LPUSH "+key+" job", ":1")
			}
			for _, key := range keys {
				time.Sleep(4 * hopTime) // no earlier entry is under way
				requireHops(t, pop, 4.5, func() { conn.expect(pop, "["+key+" job]") })
			}
		}
	})
}

func TestPackageWritesTakeOneHop(t *testing.T) {
	for _, groups := range []int{1, 3} {
		simulate(t, 3, fmt.Sprint("--groups ", groups), func(t *testing.T, c *sim.Cluster) {
			awaitSpreadLeaders()
			setRoundTrips(c, hopTime)
			for _, n := range c.Nodes {
				db, _ := dialTapped(t, n, c.DialContext, client.DialConfig{})
				for _, key := range keysOfGroups(groups) {
					expect(t, n, "SADD "+key+"pool member", ":...")
					pushFor(t, db, key, time.Second) // the client learns the route
					requireOneHopEach(t, db, key)
				}
			}
		})
	}
}

func requireOneHopEach(t *testing.T, db *client.Client, key string) {
	ctx := t.Context()
	check := func(what string, f func() error) {
		requireHops(t, what, 1.3, func() {
			if err := f(); err != nil {
				t.Fatal(what, err)
			}
		})
	}
	var lock *client.Lock
	check("PICK", func() error { _, err := client.NewPool(db, key+"pool").Pick(ctx); return err })
	check("LOCK", func() (err error) { lock, err = client.Acquire(ctx, db, key+"lock", client.LockConfig{}); return err })
	check("UNLOCK", func() error { return lock.Unlock() })

	const jobs = 30
	queue := client.NewQueue(db, key+"jobs", client.QueueConfig{})
	check("QUEUEPUSH", func() error { return queue.Push(ctx, strings.Fields(strings.Repeat("job ", jobs))...) })
	working, stop := context.WithCancel(ctx)
	defer stop()
	handled := 0
	requireHops(t, fmt.Sprint(jobs, " jobs"), 1.3*jobs, func() {
		_ = queue.Work(working, 1, func(context.Context, client.Item) error {
			if handled++; handled == jobs {
				stop()
			}
			return nil
		})
	})
}
