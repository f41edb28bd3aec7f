package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"coordd/internal/wait"
)

// Times are counted in ticks of probeInterval, so that a stall of the client does not add to them.
const (
	suspectTicks   = 2 // before new connections look for another process
	singleTicks    = 5 // instead, while the address may be that of one node, which is only slow
	graceTicks     = 2 // that a suspect has left once another process has served
	maxPauseTicks  = 5 // between dials while nothing serves
	dialsPerSearch = 8 // in one tick, for a process that has no probe
	maxSearchDials = 128
	// witnessesPerProcess makes it unlikely that a random load balancer hides a healthy process.
	witnessesPerProcess = 8
)

var errBackend = fmt.Errorf("%w: its node does not serve, and another at the same address does", errLeft)

// backends watches the server processes behind one address, which may be a load balancer's. The
// Monitor's probe reaches only one of them.
//
// A process that connections wait for is a suspect until a probe of it succeeds. Its connections are
// closed only on evidence that new ones do better: a new connection has served at another process,
// and the suspect still has not. The Python and Node packages follow the same rules.
type backends struct {
	cfg  Config
	node *node

	mu                   sync.Mutex // guards the rest, and all suspects and backendProbes
	tick                 int
	firstProcess         int64 // 0 while none is known
	balanced             bool  // another one has been seen too
	suspects             map[backend]*suspect
	ordinary             backendProbe            // the Monitor's
	extra                map[int64]*backendProbe // by process
	check                int                     // the first of checks that the user may run
	nextDial, pauseTicks int
}

// backend is a process, or the unknown one behind a connection that is still opening.
type backend struct {
	process int64
	opening *conn
}

type suspect struct {
	since, refusedAt, otherServedAt int // ticks; 0 means never
	searchDials                     int
	witnesses                       []witness
}

// witness is a new connection that has served at another process than the suspect.
type witness struct {
	process int64
	at      int
}

type backendProbe struct {
	conn             *probeConn
	askedAt          int
	pending, refused bool
}

// process returns 0 if there is no connection, or its greeting has not arrived.
func (p *backendProbe) process() int64 {
	if p.conn == nil {
		return 0
	}
	return p.conn.process.Load()
}

func newBackends(cfg Config, n *node) *backends {
	return &backends{cfg: cfg, node: n, suspects: map[backend]*suspect{}, extra: map[int64]*backendProbe{}}
}

// watchBackends ends with Close.
func (m *Monitor) watchBackends() {
	var probes sync.WaitGroup
	defer probes.Wait()
	for wait.Sleep(m.ctx, probeInterval) {
		b := m.current().backends
		dials, suspects := b.step()
		for range dials {
			probes.Go(func() { b.explore(suspects) })
		}
	}
}

// step advances by one tick. It returns how many connections to open, and the suspects that they can testify against.
func (b *backends) step() (dials int, suspects map[backend]*suspect) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tick++
	b.updateSuspects()
	suspects = map[backend]*suspect{}
	for key, s := range b.suspects {
		switch {
		case b.hasFailed(key, s):
			b.disconnect(key)
		case b.isOverdue(key, s):
			suspects[key] = s
			dials = max(dials, b.promptDials(key, s))
		}
	}
	switch {
	case len(suspects) == 0:
		b.nextDial, b.pauseTicks = 0, 0
	case b.tick >= b.nextDial:
		b.pauseTicks = min(max(2*b.pauseTicks, 1), maxPauseTicks)
		b.nextDial = b.tick + b.pauseTicks
		dials = max(dials, 1)
	}
	return dials, suspects
}

func (b *backends) updateSuspects() {
	previous := b.suspects
	b.suspects = map[backend]*suspect{}
	add := func(key backend) {
		b.suspects[key] = previous[key]
		if previous[key] == nil {
			b.suspects[key] = &suspect{since: b.tick}
		}
	}
	for c := range b.node.conns {
		if c.used.Swap(false) || c.waiting.Load() > 0 {
			c.usedAt = b.tick
		}
		// A request that was refused pauses for more than a tick before it is repeated.
		recent := c.usedAt > 0 && b.tick-c.usedAt < suspectTicks
		b.see(c.process.Load())
		if recent && b.firstProcess != 0 {
			add(c.backend())
		}
	}
	if b.ordinary.pending || b.ordinary.refused {
		add(backend{process: b.ordinary.process()})
	}
	delete(b.suspects, backend{})
}

func (b *backends) see(process int64) {
	b.firstProcess = cmp.Or(b.firstProcess, process)
	b.balanced = b.balanced || process != 0 && process != b.firstProcess
}

// probesOf returns the probes that have a connection to a process.
func (b *backends) probesOf(key backend) []*backendProbe {
	return slices.DeleteFunc([]*backendProbe{&b.ordinary, b.extra[key.process]}, func(p *backendProbe) bool {
		return p == nil || key.opening != nil || p.process() != key.process
	})
}

// isSilent reports whether the handshake or a probe has gone unanswered.
func (b *backends) isSilent(key backend) bool {
	return key.opening != nil || slices.ContainsFunc(b.probesOf(key), func(p *backendProbe) bool {
		return p.pending && b.tick-p.askedAt >= graceTicks
	})
}

func (b *backends) lacksProbe(key backend) bool {
	return key.opening == nil && len(b.probesOf(key)) == 0
}

func (b *backends) isOverdue(key backend, s *suspect) bool {
	ticks := singleTicks
	if b.balanced {
		ticks = suspectTicks
	}
	return b.tick-s.since >= ticks && (b.isSilent(key) || s.refusedAt > 0 || b.lacksProbe(key))
}

func (b *backends) hasFailed(key backend, s *suspect) bool {
	count, processes := 0, map[int64]bool{key.process: true}
	for _, w := range s.witnesses {
		processes[w.process] = true
		if b.tick-w.at >= graceTicks {
			count++
		}
	}
	if b.lacksProbe(key) {
		return count >= witnessesPerProcess*len(processes)
	}
	return count > 0 && (b.isSilent(key) || s.refusedAt-s.witnesses[0].at >= graceTicks)
}

// promptDials returns the dials that need not wait for the backoff, because the address is a load
// balancer's and serves.
func (b *backends) promptDials(key backend, s *suspect) (dials int) {
	serves := s.otherServedAt > 0 && b.tick-s.otherServedAt <= suspectTicks
	switch {
	case !b.balanced || !serves || s.searchDials >= maxSearchDials:
	case b.lacksProbe(key):
		dials = dialsPerSearch
	case len(s.witnesses) == 0:
		dials = 2 // one may reach the suspect
	}
	s.searchDials += dials
	return dials
}

func (b *backends) disconnect(key backend) {
	delete(b.suspects, key)
	for c := range b.node.conns {
		if c.backend() == key {
			c.end(errBackend)
		}
	}
	if key.opening == nil && b.ordinary.process() == key.process {
		go b.ordinary.conn.Close() // TLS may block while it closes
	}
}

// askOrdinary runs the Monitor's probe, and returns nil if its process serves.
func (b *backends) askOrdinary(ctx context.Context, p *probe) error {
	return b.ask(ctx, p, &b.ordinary)
}

func (b *backends) ask(ctx context.Context, p *probe, state *backendProbe) error {
	b.mu.Lock()
	p.check = max(p.check, b.check)
	state.conn, state.askedAt, state.pending = p.conn, b.tick, true
	b.mu.Unlock()

	err := p.serves(ctx)

	b.mu.Lock()
	defer b.mu.Unlock()
	b.check = max(b.check, p.check)
	state.conn, state.pending, state.refused = p.conn, false, err != nil
	key := backend{process: state.process()}
	b.see(key.process)
	switch {
	case key.process == 0:
	case err == nil:
		delete(b.suspects, key)
		for _, s := range b.suspects {
			s.otherServedAt = b.tick
		}
	case b.suspects[key] != nil:
		b.suspects[key].refusedAt = b.tick
	}
	return err
}

// explore probes on a new connection. If that reaches a process without a probe, it goes on until
// the connection fails or the node is left.
func (b *backends) explore(suspects map[backend]*suspect) {
	p, state := &probe{cfg: b.cfg, addr: b.node.addr}, &backendProbe{}
	defer p.close()
	ask := func() error {
		ctx, cancel := context.WithTimeout(b.node.ctx, maxProbeTimeout)
		defer cancel()
		return b.ask(ctx, p, state)
	}
	err := ask()
	b.testify(state, err == nil, suspects)
	process := state.process()
	kept := b.keep(process, state)
	if !kept {
		return
	}
	for state.process() != 0 && wait.Sleep(b.node.ctx, probeInterval) {
		ask()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.extra, process)
}

// testify records the first answer on a new connection.
func (b *backends) testify(p *backendProbe, serves bool, suspects map[backend]*suspect) {
	b.mu.Lock()
	defer b.mu.Unlock()
	full := p.conn != nil && p.conn.full.Load()
	for key, s := range suspects {
		switch {
		case full && b.lacksProbe(key): // it may be the suspect that is alive and has no room for a probe
			s.witnesses, s.searchDials = nil, maxSearchDials
		case serves && p.process() != 0:
			s.witnesses = append(s.witnesses, witness{p.process(), b.tick})
		}
	}
}

// keep makes p the probe of a process, unless that has one.
func (b *backends) keep(process int64, p *backendProbe) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if process == 0 || process == b.ordinary.process() || b.extra[process] != nil {
		return false
	}
	b.extra[process] = p
	return true
}
