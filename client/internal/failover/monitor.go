package failover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/minserver"
	"coordd/internal/retry"
	"coordd/internal/wait"
)

const (
	// A frozen node is left after at most one interval and two timeouts.
	probeInterval   = 200 * time.Millisecond
	minProbeTimeout = 400 * time.Millisecond
	maxProbeTimeout = 8 * minProbeTimeout // for slow networks, reached while no node answers in time
	// minProbePause limits the probes that failing commands cause.
	minProbePause = 20 * time.Millisecond
	// reportAfter is how many probes in a row fail before an outage without a move is reported.
	reportAfter = 3

	discoveryInterval = 5 * time.Second
)

var errNoAnswer = errors.New("the node did not answer in time")

// Config says how to reach a cluster.
type Config struct {
	Addrs              []string
	Local              bool // Addrs is one node in this process, and no other is used
	NoRouting          bool
	Username, Password string
	Dial               func(ctx context.Context, addr string) (net.Conn, error)
	OnOutage           func(error) // gets the reason when an outage begins, and nil when it ends
}

// Monitor keeps track of the nodes of a cluster, and of the one to use.
type Monitor struct {
	cfg  Config
	ctx  context.Context // ends with Close
	stop context.CancelCauseFunc
	done chan struct{} // closed when run has returned
	wake chan struct{}

	addrs     atomic.Pointer[[]string]  // of all known nodes
	routes    atomic.Pointer[routes]    // nil without routing
	refusedAt atomic.Pointer[time.Time] // when the current node last said that it has no leader

	mu   sync.Mutex // guards node
	node *node

	// Only Start and then run use these.
	probes     []*probe // the current node's is first
	timeout    time.Duration
	failures   int // of the current node, in a row
	reported   bool
	discovered time.Time
}

// Start chooses the first of the healthiest nodes. It fails if none answers, or if that one is too old.
func Start(ctx context.Context, cfg Config) (*Monitor, error) {
	m := &Monitor{cfg: cfg, done: make(chan struct{}), wake: make(chan struct{}, 1), timeout: minProbeTimeout}
	m.setPeers(nil)
	for {
		last := m.timeout == maxProbeTimeout
		best, ranks, errs := m.survey(ctx)
		if ranks[best] > silent {
			if p := m.probes[best]; p.isTooOld(ctx) {
				m.closeProbes()
				return nil, fmt.Errorf("%s: %w", p.addr, minserver.ErrTooOld)
			}
			m.ctx, m.stop = context.WithCancelCause(context.Background())
			m.moveTo(best, nil)
			m.refresh(ctx, maxProbeTimeout)
			go m.run()
			return m, nil
		}
		if err := errors.Join(append(errs, context.Cause(ctx))...); last || ctx.Err() != nil || !errors.Is(err, errNoAnswer) {
			return nil, err
		}
	}
}

// Close stops the monitor and closes all connections.
func (m *Monitor) Close() {
	m.stop(fmt.Errorf("%w: %w", errLeft, redis.ErrClosed))
	<-m.done
}

// run ends with Close.
func (m *Monitor) run() {
	defer close(m.done)
	var watching sync.WaitGroup
	defer watching.Wait()
	if !m.cfg.Local {
		watching.Go(m.watchBackends)
	}
	for wait.Sleep(m.ctx, minProbePause) {
		select {
		case <-time.After(probeInterval - minProbePause):
		case <-m.wake:
		case <-m.ctx.Done():
			continue
		}
		if m.currentServes() {
			m.failures = 0
			m.report(m.current().fullWithin(maxProbeTimeout))
			m.refresh(m.ctx, m.timeout)
		} else {
			m.replaceCurrent()
		}
	}
	m.closeProbes()
}

func (m *Monitor) closeProbes() {
	for _, p := range m.probes {
		p.close()
	}
}

func (m *Monitor) currentServes() bool {
	ctx, cancel := context.WithTimeout(m.ctx, m.timeout)
	defer cancel()
	began := time.Now()
	err := m.current().backends.askOrdinary(ctx, m.probes[0])
	if err != nil || m.refuses() {
		return false
	}
	if time.Since(began) < minProbeTimeout/4 {
		m.timeout = minProbeTimeout
	}
	return true
}

// refuses reports whether commands have shown what the probes of a restricted user cannot.
func (m *Monitor) refuses() bool {
	at := m.refusedAt.Load()
	return m.probes[0].blind() && at != nil && time.Since(*at) < maxProbeTimeout
}

// replaceCurrent moves to a healthier node, if there is one. A node that answers gets a second
// chance, because during an election the others are no better for long.
func (m *Monitor) replaceCurrent() {
	best, ranks, errs := m.survey(m.ctx)
	if ranks[0] == serving || m.ctx.Err() != nil {
		return
	}
	m.failures++
	move := best != 0 && (ranks[0] == silent || m.failures > 1)
	if move {
		m.moveTo(best, errs[0])
	}
	if move || m.failures >= reportAfter {
		m.report(errs[0])
	}
}

// survey probes all nodes at once. best is the first with the highest rank.
func (m *Monitor) survey(ctx context.Context) (best int, ranks []health, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	ranks, errs = make([]health, len(m.probes)), make([]error, len(m.probes))
	var all sync.WaitGroup
	for i, p := range m.probes {
		all.Go(func() { ranks[i], errs[i] = p.health(ctx) })
	}
	all.Wait()
	if ranks[0] == serving && m.refuses() {
		ranks[0], errs[0] = answering, m.probes[0].explain(ctx, errNoLeader)
	}
	best = slices.Index(ranks, slices.Max(ranks))
	if ranks[best] == silent {
		m.timeout = min(2*m.timeout, maxProbeTimeout)
	}
	return best, ranks, errs
}

// moveTo makes a node the current one. The previous one becomes the last choice.
func (m *Monitor) moveTo(i int, reason error) {
	m.probes = slices.Concat(m.probes[i:], m.probes[:i])
	m.failures, m.discovered = 0, time.Time{}
	m.refusedAt.Store(nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.use(m.probes[0].addr, fmt.Errorf("%w: %v", errLeft, reason))
}

// reconnect closes all connections, but keeps the node.
func (m *Monitor) reconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.use(m.node.addr, errLeft)
}

// use needs m.mu.
func (m *Monitor) use(addr string, cause error) {
	if m.node != nil {
		m.node.leave(cause)
	}
	m.node = &node{addr: addr}
	m.node.ctx, m.node.leave = context.WithCancelCause(m.ctx)
	m.node.backends = newBackends(m.cfg, m.node)
}

func (m *Monitor) current() *node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.node
}

func (m *Monitor) report(err error) {
	if failing := err != nil; failing != m.reported {
		m.reported = failing
		m.cfg.OnOutage(err)
	}
}

// refresh asks the current node, when it is time, for its peers and the routes.
func (m *Monitor) refresh(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, p := range m.probes[1:] {
		p.close()
	}
	if routes := m.routes.Load(); routes != nil {
		routes.refresh(ctx, m.probes[0])
	}
	if !m.cfg.Local && time.Since(m.discovered) > discoveryInterval {
		if peers := m.probes[0].peers(ctx); peers != nil {
			m.setPeers(peers)
		}
		m.discovered = time.Now()
	}
}

// setPeers replaces the discovered nodes. The current and the configured ones always stay.
func (m *Monitor) setPeers(peers []string) {
	m.probes = m.probes[:min(1, len(m.probes))]
	addrs := slices.Concat(m.cfg.Addrs, peers)
	m.addrs.Store(&addrs)
	for _, addr := range addrs {
		if !slices.ContainsFunc(m.probes, func(p *probe) bool { return p.addr == addr }) {
			m.probes = append(m.probes, &probe{cfg: m.cfg, addr: addr})
		}
	}
}

// observe learns from the error of a command.
func (m *Monitor) observe(err error) {
	switch {
	case err == nil:
	case hasPrefix(err, "CLUSTERDOWN") || IsReply(err, retry.Unknown):
		m.refusedAt.Store(new(time.Now()))
	case connectionFailed(err):
		m.probeSoon()
	}
}

func (m *Monitor) probeSoon() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// dial connects to the current node. If that fails it waits briefly for another, because after
// many failed dials go-redis makes no more for a second.
func (m *Monitor) dial(ctx context.Context) (net.Conn, error) {
	for {
		n := m.current()
		conn, err := n.connect(ctx, m.cfg, n.addr)
		if err == nil || errors.Is(err, redis.ErrClosed) {
			return conn, err
		}
		if errors.Is(err, errBackend) {
			continue
		}
		m.probeSoon()
		select {
		case <-n.ctx.Done():
			if m.ctx.Err() == nil {
				continue
			}
		case <-time.After(2 * minProbeTimeout):
		case <-ctx.Done():
		}
		return nil, err
	}
}
