package simulation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/sim"
)

// All handlers end at the same ticks. However they are scheduled, three requests then take them all.
func TestWorkersShareTheirRequests(t *testing.T) {
	const concurrency, jobs, tick = 50, 1000, 100 * time.Millisecond
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		db, tap := dialTapped(t, c.Nodes[0], c.DialContext, client.DialConfig{})
		queue, operator := client.NewQueue(db, "jobs", client.QueueConfig{}), c.Nodes[1]
		if err := queue.Push(t.Context(), strings.Fields(strings.Repeat("job ", jobs))...); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var handled atomic.Int32
		err := queue.Work(ctx, concurrency, func(context.Context, client.Item) error {
			if handled.Add(1) == jobs/2 {
				stop()
			}
			time.Sleep(time.Until(time.Now().Truncate(tick).Add(tick)))
			return nil
		})
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		// Whatever was reserved has been handled and acknowledged.
		expect(t, operator, "LLEN jobs", fmt.Sprint(":", jobs-handled.Load()))
		expect(t, operator, "RESERVEDSCAN jobs 0", "[0 []]")
		requests := 0
		for _, n := range c.Nodes {
			requests += tap.count(n, "ACK") + tap.count(n, "RESERVE")
		}
		if handled.Load() >= jobs/2+concurrency || requests > jobs/4 {
			t.Errorf("%d jobs took %d commands, want under %d jobs and %d commands", handled.Load(), requests, jobs/2+concurrency, jobs/4)
		}
	})
}

func TestIdleWorkersShareABurst(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		ctx, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		defer workers.Wait()
		defer stop()
		var running [3]atomic.Int32
		for i := range running {
			db, _ := dialTapped(t, c.Nodes[0], c.DialContext, client.DialConfig{})
			workers.Go(func() {
				client.NewQueue(db, "jobs", client.QueueConfig{}).Work(ctx, 64, func(_ context.Context, item client.Item) error {
					if item.Value == "long" {
						running[i].Add(1)
						<-ctx.Done()
					}
					return nil
				})
			})
		}
		push := func(jobs string) {
			time.Sleep(100 * time.Millisecond)
			expect(t, c.Nodes[1], "LPUSH jobs"+jobs, ":...")
			time.Sleep(100 * time.Millisecond)
		}
		for range running { // each learns that the items are small
			push(" short")
		}
		for _, step := range []struct{ jobs, each int }{{3, 1}, {300, 64}} {
			push(strings.Repeat(" long", step.jobs))
			for i := range running {
				if got := int(running[i].Load()); got != step.each {
					t.Errorf("after %d jobs, worker %d runs %d, want %d", step.jobs, i, got, step.each)
				}
			}
		}
	})
}
