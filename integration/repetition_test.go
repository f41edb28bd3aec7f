//go:build linux

package integration

import (
	"fmt"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/network"
)

// Requests between nodes that arrive twice, since their answers are lost, and such that
// arrive behind later ones: a write is applied once, in its turn, and a read shows it.
func TestWhatArrivesTwiceOrLate(t *testing.T) {
	slow(t)
	t.Parallel()
	c, between := startBetween(t)
	defer between.Impose(func(_, _ int) network.Effect { return network.Effect{Stray: 0.01, Unheard: 0.05} })()
	followers := c.Others(c.Leader(t))
	var acknowledged counter
	stop, errs := make(chan struct{}), make(chan error, 2)
	go func() { errs <- acknowledged.grow(followers[0], stop) }()
	go func() { errs <- acknowledged.watch(followers[1], stop) }()
	cluster.Poll(t, 3*cluster.OpTimeout, "requests that came twice and late", func() error {
		if got := between.Counts(); len(errs) == 0 && (got.Overtaken < 10 || got.Unheard < 100) {
			return fmt.Errorf("%+v, and %d writes", got, acknowledged.value.Load())
		}
		return nil
	})
	close(stop)
	for range 2 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	c.RequireEqual(t, 1)
}

// Nodes that are far from one another, as on two continents, still forward what their
// clients ask for, though it takes three ways there and back until they have proven who they are.
func TestNodesFarApart(t *testing.T) {
	slow(t)
	t.Parallel()
	c, between := startBetween(t, "--heartbeat-timeout", "2s", "--election-timeout", "2s", "--cluster-secret-file", writeSecret(t, firstSecret))
	defer between.Impose(func(_, _ int) network.Effect { return network.Effect{Delay: 150 * time.Millisecond} })()
	between.Impose(func(_, _ int) network.Effect { return network.Effect{Cut: true, Sever: true} })() // all connect anew
	for _, n := range c.Nodes {
		n.Do(t, "INCR", counterKey)
	}
}
