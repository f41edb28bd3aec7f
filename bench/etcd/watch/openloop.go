package main

import (
	"context"
	"slices"
	"sync"
	"time"
)

// openLoop starts request i at start + i*interval for as long as more(i) holds, whether or
// not earlier requests have finished. Latency counts from that scheduled time, so it
// includes any wait for a free client.
func openLoop(clients []client, start time.Time, interval time.Duration, more func(i int) bool, request func(c client, i int) error) (latencies, error) {
	free := make(chan client, len(clients))
	for _, c := range clients {
		free <- c
	}
	failed, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var (
		running sync.WaitGroup
		mu      sync.Mutex // guards took
		took    latencies
	)
	for i := 0; more(i) && failed.Err() == nil; i++ {
		due := start.Add(time.Duration(i) * interval)
		time.Sleep(time.Until(due))
		running.Go(func() {
			c := <-free
			if err := request(c, i); err != nil {
				fail(err)
			}
			free <- c
			mu.Lock()
			defer mu.Unlock()
			took = append(took, time.Since(due))
		})
	}
	running.Wait()
	slices.Sort(took)
	return took, context.Cause(failed)
}
