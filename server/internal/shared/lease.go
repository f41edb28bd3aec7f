package shared

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

const (
	// MaxStaleness is how long a node may act on its users after it has confirmed them.
	MaxStaleness = time.Second

	// These three add up to less than MaxStaleness, so the peers take over without a gap.
	renewInterval = 250 * time.Millisecond
	askPeersAfter = 400 * time.Millisecond // without a renewal by the registry
	roundWait     = 300 * time.Millisecond // for peers that do not answer
)

// LeaseConfig connects a Lease to its node.
type LeaseConfig struct {
	Self    func() string // the node's ID
	Timeout time.Duration // of one call of Sync or Exchange
	// Sync returns once the node has applied every committed change.
	Sync func(ctx context.Context) error
	// Exchange returns once the node knows at least as much as a peer.
	Exchange func(ctx context.Context, peer string) error
	// Voters returns the voters of a data group, or nothing if only Sync may renew the lease.
	Voters func(group int) []string
	// Nodes returns the IDs of all nodes.
	Nodes func() []string
}

// Lease says whether a node's users are recent enough to authorize commands. The registry and
// the data groups share no order, so this is what makes a change precede later commands.
//
// The registry renews the lease for all groups. While it does not, the node compares with
// every peer that answers, which renews the lease for the groups in which those peers are a
// majority. A data group therefore needs no other quorum than its own.
type Lease struct {
	cfg    LeaseConfig
	synced atomic.Pointer[time.Time] // when the last successful Sync began; never nil
	began  time.Time

	stopped chan struct{} // closed when Run's context has ended

	mu        sync.Mutex           // guards all below
	round     time.Time            // when the last complete round of exchanges began
	exchanged map[string]time.Time // by peer, when the last successful Exchange began
	asking    map[string]bool      // peers with an Exchange under way
	renewed   chan struct{}        // closed and replaced after each renewal
}

// NewLease returns a Lease that is not held until Run renews it.
func NewLease(cfg LeaseConfig) *Lease {
	l := &Lease{cfg: cfg, exchanged: map[string]time.Time{}, asking: map[string]bool{}, renewed: make(chan struct{}), stopped: make(chan struct{})}
	l.synced.Store(new(time.Time))
	l.began = time.Now()
	return l
}

// Run renews the lease until ctx ends.
func (l *Lease) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer close(l.stopped)
	tasks.Go(func() {
		began := time.Now()
		l.sync(ctx)
		if time.Since(began) > renewInterval { // it has waited for an election, and missed a tick
			l.sync(ctx)
		}
		wait.EveryTick(ctx, renewInterval, func() { l.sync(ctx) })
	})
	l.askPeers(ctx, &tasks)
	wait.EveryTick(ctx, renewInterval, func() { l.askPeers(ctx, &tasks) })
}

func (l *Lease) sync(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	if began := time.Now(); l.cfg.Sync(ctx) == nil {
		l.update(func() { l.synced.Store(&began) })
	}
}

// askPeers runs one round if the registry is late. It waits for all peers rather than a majority,
// because any of them may know more. An exchange that outlasts the round still counts when it ends.
func (l *Lease) askPeers(ctx context.Context, tasks *sync.WaitGroup) {
	if time.Since(*l.synced.Load()) <= askPeersAfter {
		return
	}
	began, nodes := time.Now(), l.cfg.Nodes()
	done, asked := make(chan struct{}, len(nodes)), 0
	l.mu.Lock()
	maps.DeleteFunc(l.exchanged, func(_ string, at time.Time) bool { return began.Sub(at) > time.Hour })
	for _, peer := range nodes {
		if peer != l.cfg.Self() && !l.asking[peer] {
			l.asking[peer] = true
			asked++
			tasks.Go(func() { l.exchange(ctx, peer); done <- struct{}{} })
		}
	}
	l.mu.Unlock()
	round, cancel := context.WithTimeout(ctx, roundWait)
	defer cancel()
	for range asked {
		select {
		case <-done:
		case <-round.Done():
		}
	}
	l.update(func() { l.round = began })
}

func (l *Lease) exchange(ctx context.Context, peer string) {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	began := time.Now()
	err := l.cfg.Exchange(ctx, peer)
	l.update(func() {
		if delete(l.asking, peer); err == nil {
			l.exchanged[peer] = began
		}
	})
}

// update makes a change under mu and wakes those who wait.
func (l *Lease) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	close(l.renewed)
	l.renewed = make(chan struct{})
}

// Held reports whether the node may authorize a command in a group.
func (l *Lease) Held(group int) bool {
	if time.Since(*l.synced.Load()) < MaxStaleness {
		return true
	}
	held, _ := l.heldAt(time.Now(), group)
	return held
}

// EverHeld reports whether Held has been true since the node started.
func (l *Lease) EverHeld(group int) bool {
	if !l.synced.Load().IsZero() {
		return true
	}
	held, _ := l.heldAt(l.began, group)
	return held
}

// Covers reports whether the registry has confirmed that the node has every change that was
// acknowledged before a time.
func (l *Lease) Covers(at time.Time) bool { return at.Sub(*l.synced.Load()) < MaxStaleness }

// heldAt also returns a channel that is closed when the answer may have changed.
func (l *Lease) heldAt(at time.Time, group int) (bool, <-chan struct{}) {
	oldest, voters := at.Add(-MaxStaleness), l.cfg.Voters(group)
	l.mu.Lock()
	defer l.mu.Unlock()
	recent := 0
	for _, id := range voters {
		if id == l.cfg.Self() || l.exchanged[id].After(oldest) {
			recent++
		}
	}
	return l.synced.Load().After(oldest) || l.round.After(oldest) && recent > len(voters)/2, l.renewed
}

var errStopped = errors.New("the node is stopping")

// Await returns nil once the node may authorize a command in a group that it received before
// the call. It fails when ctx or Run ends first.
func (l *Lease) Await(ctx context.Context, group int) error {
	if l.Held(group) {
		return nil
	}
	for called := time.Now(); ; {
		held, renewed := l.heldAt(called, group)
		if held {
			return nil
		}
		select {
		case <-renewed:
		case <-l.stopped:
			return errStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// briefWait is Lease.Await for callers that go on regardless, and must not be held up again and again.
type briefWait struct {
	lease  *Lease
	missed atomic.Pointer[time.Time] // Lease.synced, as of the last wait that timed out
}

// await waits for at most limit, and after that not until the next Sync succeeds.
func (w *briefWait) await(ctx context.Context, group int, limit time.Duration) {
	synced := w.lease.synced.Load()
	if w.missed.Load() == synced || w.lease.Held(group) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if w.lease.Await(ctx, group) != nil {
		w.missed.Store(synced)
	}
}
