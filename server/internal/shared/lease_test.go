package shared

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	registry = "registry"
	refused  = time.Duration(-1)
	silent   = time.Hour
)

// network is node "a" of five. Group 1 is on a, b and c, group 2 on c, d and e, and group 3 on a.
type network struct {
	mu       sync.Mutex // guards the fields below
	delays   map[string]time.Duration
	answered []string
}

func (n *network) call(ctx context.Context, peer string) error {
	n.mu.Lock()
	delay := n.delays[peer]
	n.mu.Unlock()
	if delay == refused {
		return errors.New("refused")
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(delay):
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answered = append(n.answered, peer)
	return nil
}

func (n *network) setDelays(delays map[string]time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays = delays
}

func (n *network) heardFrom(peer string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.answered, peer)
}

func (n *network) startLease(t *testing.T) *Lease { return n.runLease(t.Context()) }

func (n *network) runLease(ctx context.Context) *Lease {
	voters := [][]string{nil, {"a", "b", "c"}, {"c", "d", "e"}, {"a"}}
	l := NewLease(LeaseConfig{
		Self: func() string { return "a" }, Timeout: 10 * time.Second, Exchange: n.call,
		Sync:   func(ctx context.Context) error { return n.call(ctx, registry) },
		Voters: func(group int) []string { return voters[group] },
		Nodes:  func() []string { return []string{"a", "b", "c", "d", "e"} },
	})
	go l.Run(ctx)
	return l
}

func TestLeaseIsHeldForGroupsWithAMajority(t *testing.T) {
	type delays = map[string]time.Duration
	for _, c := range []struct {
		name   string
		delays delays
		want   [4]bool // by group
	}{
		{"only the registry answers", delays{"b": silent, "c": silent, "d": silent, "e": silent}, [4]bool{true, true, true, true}},
		{"all peers answer", delays{registry: silent}, [4]bool{false, true, true, true}},
		{"one peer answers", delays{registry: silent, "c": refused, "d": silent, "e": silent}, [4]bool{false, true, false, true}},
		{"another group answers", delays{registry: refused, "b": silent, "c": refused}, [4]bool{false, false, true, true}},
		{"nobody answers", delays{registry: silent, "b": silent, "c": silent, "d": silent, "e": silent}, [4]bool{false, false, false, true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var n network
				l := n.startLease(t)
				time.Sleep(time.Second)
				n.setDelays(c.delays)
				time.Sleep(MaxStaleness)
				for range 3000 { // without a gap
					time.Sleep(7 * time.Millisecond)
					if got := [4]bool{l.Held(0), l.Held(1), l.Held(2), l.Held(3)}; got != c.want {
						t.Fatalf("held for %v, want %v", got, c.want)
					}
				}
			})
		})
	}
}

func TestLeaseWaitsForPeersBeyondTheMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := network{delays: map[string]time.Duration{registry: silent, "e": roundWait / 2}}
		if err := n.startLease(t).Await(t.Context(), 3); err != nil || !n.heardFrom("e") {
			t.Errorf("Await = %v; heard from the slow peer: %v", err, n.heardFrom("e"))
		}
	})
}

func TestLeaseServesWhenAnswersAreSlowerThanItLasts(t *testing.T) {
	const slow = 3 * MaxStaleness
	for _, delays := range []map[string]time.Duration{{registry: slow, "b": silent, "c": silent}, {registry: silent, "b": slow, "c": silent}} {
		synctest.Test(t, func(t *testing.T) {
			n := network{delays: delays}
			l := n.startLease(t)
			time.Sleep(time.Minute)
			ctx, cancel := context.WithTimeout(t.Context(), 3*slow)
			defer cancel()
			if err := l.Await(ctx, 1); err != nil {
				t.Errorf("%v: %v", delays, err)
			}
		})
	}
}

func TestAwaitEndsWhenTheNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{delays: map[string]time.Duration{registry: silent, "b": silent, "c": silent}}
		running, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		request, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		if err := n.runLease(running).Await(request, 1); err == nil || time.Since(began) != time.Second {
			t.Errorf("Await returned %v after %v, want an error after 1s", err, time.Since(began))
		}
	})
}

func TestBriefWaitWaitsOncePerOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n network
		w := briefWait{lease: n.startLease(t)}
		for outage := range 2 {
			n.setDelays(nil)
			time.Sleep(time.Second)
			n.setDelays(map[string]time.Duration{registry: refused, "b": refused, "c": refused})
			time.Sleep(2 * time.Second)
			began := time.Now()
			w.await(t.Context(), 1, MaxStaleness)
			w.await(t.Context(), 1, MaxStaleness)
			if waited := time.Since(began); waited != MaxStaleness {
				t.Errorf("outage %d: waited %v", outage, waited)
			}
		}
	})
}

// The first Sync waits for an election, and may be stale when it returns.
func TestLeaseIsHeldRightAfterASlowSync(t *testing.T) {
	for election := time.Duration(0); election < 2*MaxStaleness; election += 30 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(renewInterval / 2) // a node starts between two ticks
			elected := time.Now().Add(election)
			l := NewLease(LeaseConfig{
				Timeout: 10 * time.Second,
				Voters:  func(int) []string { return nil },
				Nodes:   func() []string { return nil },
				Sync: func(context.Context) error {
					time.Sleep(time.Until(elected)) // there is no leader yet
					return nil
				},
			})
			go l.Run(t.Context())
			time.Sleep(election) // until Sync returns
			for time.Since(elected) < MaxStaleness {
				synctest.Wait()
				if !l.Held(0) {
					t.Fatalf("the lease is not held %v after an election of %v", time.Since(elected), election)
				}
				time.Sleep(10 * time.Millisecond) // looks for a gap between ticks
			}
		})
	}
}
