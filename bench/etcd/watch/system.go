package main

import (
	"context"
	"sync"
	"time"

	"coordd/integration/cluster"
)

// requestTimeout limits one request or batch.
const requestTimeout = 30 * time.Second

// A system is a running cluster of coordd or etcd. Nodes are counted from 0.
type system interface {
	connect(node int) (client, error)
	// leads reports whether the node answers and is the leader.
	leads(node int) bool
	kill(t cluster.T, node int)
}

// A client is one connection. It is not safe for concurrent use, except for close.
type client interface {
	put(key, value string) error
	get(key string) error // linearizable
	countKeys() (int, error)
	// watch starts watching a prefix from now on. next blocks for events and returns their
	// values, with "" for a removal.
	watch(prefix string) (next func() ([]string, error), err error)
	// grant creates one lease for each key, with the key attached, as one batch.
	grant(ttl time.Duration, keys []string) (ids []string, err error)
	// renew renews leases as one batch. A lease that has ended is not an error.
	renew(ids []string) error
	close()
}

// findLeader returns -1 if there is none.
func findLeader(s system) int {
	for node := range nodes {
		if s.leads(node) {
			return node
		}
	}
	return -1
}

func awaitLeader(t cluster.T, s system) int {
	for end := time.Now().Add(cluster.LeaderWithin); time.Now().Before(end); time.Sleep(cluster.PollEvery) {
		if node := findLeader(s); node >= 0 {
			return node
		}
	}
	t.Fatalf("%s has no leader after %v", t.Name(), cluster.LeaderWithin)
	return -1
}

// connectAll opens n connections, which last as long as t, and uses each once.
func connectAll(t cluster.T, s system, n int, node func(i int) int) []client {
	clients := make([]client, n)
	for i := range clients {
		c, err := s.connect(node(i))
		if err == nil {
			t.Cleanup(c.close)
			err = c.get("warm-up")
		}
		if err != nil {
			t.Fatalf("%s: connection %d: %v", t.Name(), i+1, err)
		}
		clients[i] = c
	}
	return clients
}

func connectToLeader(t cluster.T, s system, n int) []client {
	leader := awaitLeader(t, s)
	return connectAll(t, s, n, func(int) int { return leader })
}

// connectEvenly spreads connections over the nodes, starting with a follower.
func connectEvenly(t cluster.T, s system, n int) []client {
	leader := awaitLeader(t, s)
	return connectAll(t, s, n, func(i int) int { return (leader + 1 + i) % nodes })
}

// parallel calls f(0) to f(n-1) concurrently, waits for all, and returns the first error.
func parallel(n int, f func(i int) error) error {
	first, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() {
			if err := f(i); err != nil {
				fail(err)
			}
		})
	}
	running.Wait()
	return context.Cause(first)
}

// background runs f on a goroutine. wait fails t if f fails or takes longer than limit
// from then on; closing f's connections is what ends it in that case.
func background(t cluster.T, what string, f func() error) (wait func(limit time.Duration)) {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return func(limit time.Duration) {
		select {
		case err := <-done:
			check(t, what, err)
		case <-time.After(limit):
			t.Fatalf("%s: %s: not finished after %v", t.Name(), what, limit)
		}
	}
}

func check(t cluster.T, what string, err error) {
	if err != nil {
		t.Fatalf("%s: %s: %v", t.Name(), what, err)
	}
}
