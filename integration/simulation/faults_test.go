package simulation

import (
	"slices"
	"sync"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/health"
	"coordd/internal/testing/simnet"
)

func faults() []action {
	return append([]action{
		{"kill", 3, func(e *episode) func() { return e.onOne(e.kill) }},
		{"power-loss", 2, func(e *episode) func() { return e.onOne(e.powerOff) }},
		{"pause", 3, func(e *episode) func() { return e.onOne(e.pause) }},
		{"isolate", 2, func(e *episode) func() { return e.onOne(e.isolate) }},
		{"firewall", 2, func(e *episode) func() { return e.onOne(e.firewall) }},
		{"brief-firewall", 2, func(e *episode) func() { return e.onOne(e.briefFirewall) }},
		{"one-way", 2, func(e *episode) func() { return e.onOne(e.cutOneWay) }},
		{"outage", 4, (*episode).outage},
		{"group-outage", 5, (*episode).groupOutage},
		{"aim", 6, (*episode).aimAtRandom},
		{"partition", 1, (*episode).partition},
		{"bridge", 1, (*episode).bridge},
		{"small-mtu", 1, (*episode).smallMTU},
		{"slow-route", 3, (*episode).slowRoute},
		{"slow-link", 1, (*episode).slowLink},
		{"slow-disk", 2, (*episode).slowDisk},
		{"low-disk", 6, (*episode).lowDisk},
		{"broken-connections", 2, (*episode).breakConnections},
		{"half-open", 1, (*episode).halfOpen},
		{"clock-step", 2, (*episode).stepClocks},
	}, clientFaults()...)
}

func (e *episode) between(least, most time.Duration) time.Duration {
	return least + time.Duration(e.Int64N(int64(most-least)))
}

// duration draws the length of a fault.
func (e *episode) duration() time.Duration {
	if e.IntN(4) == 0 {
		return e.aroundTimeout()
	}
	return e.between(200*time.Millisecond, 4*time.Second)
}

// aroundTimeout ends a fault just before or after the requests that it has stopped time out.
func (e *episode) aroundTimeout() time.Duration {
	return requestTimeout + e.between(-1500*time.Millisecond, 3*time.Second)
}

// shuffled returns the members that no action has claimed.
func (e *episode) shuffled() []*member {
	free := e.filter(func(m *member) bool { return m.serves && !m.claimed })
	e.Shuffle(len(free), func(i, j int) { free[i], free[j] = free[j], free[i] })
	return free
}

func (e *episode) anyMember() *member {
	members := e.members()
	return members[e.IntN(len(members))]
}

// claimOne prefers a node that leads the registry or the first group.
func (e *episode) claimOne() *member {
	free, group := e.shuffled(), e.IntN(3)
	leader := slices.IndexFunc(free, func(m *member) bool {
		state, _ := m.node.Raft(group)
		return group < 2 && state.Role == "leader"
	})
	if len(free) == 0 || !e.claim(free[max(leader, 0)]) {
		return nil
	}
	return free[max(leader, 0)]
}

// A nodeFault begins on a claimed node, and returns what ends it.
type nodeFault func(m *member) (heal func())

func (e *episode) onOne(begin nodeFault) func() {
	m := e.claimOne()
	if m == nil {
		return nil
	}
	return func() {
		e.last(e.duration(), begin(m))
		e.locked(func() { m.claimed = false }) // for a fault that is aimed at its recovery
	}
}

func (e *episode) last(d time.Duration, heal func()) {
	time.Sleep(d)
	heal()
}

func (e *episode) kill(m *member) func()     { return e.crash("kill", m, m.Kill) }
func (e *episode) powerOff(m *member) func() { return e.crash("power loss", m, m.PowerOff) }

func (e *episode) crash(what string, m *member, crash func()) func() {
	e.sim.Logf("%s: %v", what, m)
	heal, clients := e.hurt(true, m), e.sim.ClientConns(m.Machine)
	crash()
	return func() {
		e.sim.Logf("start: %v", m)
		e.start(m)
		resetAll(clients) // as their keepalives would
		heal()
	}
}

func resetAll(conns []*simnet.Conn) {
	for _, conn := range conns {
		conn.Reset()
	}
}

func (e *episode) pause(m *member) func() {
	e.sim.Logf("pause: %v", m)
	heal := e.hurt(false, m)
	_ = m.SetPaused(true) // a simulated machine always can
	return func() {
		e.sim.Logf("resume: %v", m)
		_ = m.SetPaused(false)
		heal()
	}
}

// cut is a fault of the links for which cut is true. The clients of nodes may notice it.
func (e *episode) cut(what string, nodes []*member, cut func(from, to *sim.Machine) bool) func() {
	e.sim.Logf("%s: %v", what, nodes)
	if e.removeDead && e.replicas > 0 && len(nodes) > 1 { // they may be the majority of group 0, and rightly remove the others
		nodes = e.members()
	}
	heal, reconnect := e.hurt(false, nodes...), e.sim.Cut(cut)
	return func() {
		e.sim.Logf("end of %s: %v", what, nodes)
		reconnect()
		heal()
	}
}

func (e *episode) isolate(m *member) func() { return e.cutOff([]*member{m}) }

func (e *episode) cutOff(side []*member) func() {
	inside := func(machine *sim.Machine) bool {
		return slices.ContainsFunc(side, func(m *member) bool { return m.Machine == machine })
	}
	return e.cut("partition", side, func(from, to *sim.Machine) bool { return inside(from) != inside(to) })
}

func (e *episode) firewall(m *member) func() {
	heal := e.refuse(m)
	e.checkFreshRead(m, func() {})
	return heal
}

// briefFirewall ends as soon as the others have acknowledged a write. The node can then reach voters
// that have moved on to a later term, before it has heard of that term.
func (e *episode) briefFirewall(m *member) func() {
	heal := sync.OnceFunc(e.refuse(m))
	e.checkFreshRead(m, heal)
	return heal
}

// refuse resets a node's connections and refuses new ones. The others take that for a crash and elect
// a leader at once, while the node still believes that it leads.
func (e *episode) refuse(m *member) func() {
	e.sim.Logf("firewall: %v", m)
	heal := e.hurt(false, m)
	var routes [][2]string
	for _, other := range e.members() {
		routes = append(routes, [2]string{m.Host(), other.Host()}, [2]string{other.Host(), m.Host()})
	}
	for _, r := range routes {
		e.sim.Net.SetRefused(r[0], r[1], true)
		resetAll(e.sim.Net.Conns(r[0], r[1]))
	}
	return func() {
		e.sim.Logf("end of firewall: %v", m)
		for _, r := range routes {
			e.sim.Net.SetRefused(r[0], r[1], false)
		}
		heal()
	}
}

func (e *episode) cutOneWay(m *member) func() {
	if e.IntN(2) == 0 {
		return e.cut("cut from", []*member{m}, func(from, _ *sim.Machine) bool { return from == m.Machine })
	}
	return e.cut("cut to", []*member{m}, func(_, to *sim.Machine) bool { return to == m.Machine })
}

// partition cuts off a minority. If every node has every group, that minority must acknowledge nothing.
func (e *episode) partition() func() {
	side := e.shuffled()
	if side = side[:min(len(side), (len(e.members())-1)/2)]; !e.claim(side...) {
		return nil
	}
	return func() {
		heal, d := e.cutOff(side), e.duration()
		if c, err := side[0].node.Connect(); err == nil && e.isFixed() {
			c.Timeout = d
			if reply, err := c.Do("INCR", "minority"); err == nil && !reply.IsError() {
				e.fail("no majority: %v acknowledged a write while it was cut off", side[0])
			}
			c.Close()
			d = 0
		}
		e.last(d, heal)
	}
}

// isFixed reports whether all members are, and stay, the voters of every group.
func (e *episode) isFixed() (fixed bool) {
	e.locked(func() { fixed = e.replicaCount == 0 && !e.removeDead && !e.hasOperation() })
	return fixed
}

// bridge cuts the link between two nodes that both reach the others.
func (e *episode) bridge() func() {
	pair := e.shuffled()
	if len(pair) < 2 || !e.claim(pair[:2]...) {
		return nil
	}
	return func() {
		a, b := pair[0].Machine, pair[1].Machine
		e.atEnd(e.load.Clock.CutLink())
		e.last(e.duration(), e.cut("cut between", pair[:2], func(from, to *sim.Machine) bool { return from == a && to == b || from == b && to == a }))
	}
}

// outage takes a majority of the nodes away, or all.
func (e *episode) outage() func() {
	nodes, members := e.shuffled(), len(e.members())
	if e.IntN(2) == 0 {
		nodes = nodes[:min(len(nodes), members/2+1)]
	}
	if 2*len(nodes) <= members || !e.claim(nodes...) {
		return nil
	}
	d := e.outageDuration()
	if !e.isFixed() || d < outageLockTTL || e.evicts() {
		return func() { e.takeAway(nodes, d) }
	}
	return func() {
		defer e.holdLockThrough(d)()
		e.takeAway(nodes, d)
	}
}

// groupOutage takes away the majority of one group that only some nodes host.
func (e *episode) groupOutage() func() {
	report, err := e.anyMember().node.Report()
	if err != nil || e.replicas == 0 {
		return nil
	}
	group := report.Groups[e.IntN(len(report.Groups))]
	nodes := e.filter(func(m *member) bool {
		return !m.claimed && slices.ContainsFunc(group.Replicas, func(r health.Replica) bool { return r.Node == m.id && r.Voter })
	})
	e.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	if len(nodes) < group.Quorum || !e.claim(nodes[:group.Quorum]...) {
		return nil
	}
	return func() { e.takeAway(nodes[:group.Quorum], e.outageDuration()) }
}

func (e *episode) outageDuration() time.Duration {
	if e.IntN(2) == 0 {
		return e.aroundTimeout()
	}
	return e.between(time.Second, 4*time.Second)
}

// takeAway injects one kind of fault on all nodes at once. If no group's voters change meanwhile, some may stay
// away until the rest serves: healing all together would let them rescue a majority that is stuck.
func (e *episode) takeAway(nodes []*member, d time.Duration) {
	faults := []nodeFault{e.kill, e.powerOff, e.pause, e.pause}
	if len(e.members()) > 1 { // a single node keeps its quorum in a partition
		faults = append(faults, e.isolate)
	}
	begin, heals := faults[e.IntN(len(faults))], make([]func(), len(nodes))
	var beginning sync.WaitGroup
	for i, m := range nodes {
		beginning.Go(func() { heals[i] = begin(m) })
	}
	beginning.Wait()
	time.Sleep(d)
	late := 0
	if e.isFixed() {
		late = e.IntN((len(e.members())-1)/2 + 1)
	}
	for _, heal := range heals[late:] {
		heal()
	}
	if late > 0 {
		e.checkServiceWithout(nodes[:late])
	}
	for _, heal := range heals[:late] {
		heal()
	}
}

// smallMTU lets only heartbeats through. That can stall every node until the leader has stepped down.
func (e *episode) smallMTU() func() {
	m := e.claimOne()
	if m == nil {
		return nil
	}
	return func() {
		e.sim.Logf("small MTU: %v", m)
		defer e.hurtAll()()
		m.ChangeLink(func(l *simnet.Link) { l.MTU = 1000 })
		e.last(e.duration(), func() { m.ChangeLink(func(l *simnet.Link) { l.MTU = 0 }) })
	}
}

// slowRoute delays the traffic between two nodes, which no client may notice except by the delay.
func (e *episode) slowRoute() func() {
	a, b := e.anyMember(), e.anyMember()
	if a == b {
		return nil
	}
	return func() {
		from, to, delay := a.Host(), b.Host(), e.between(5*time.Millisecond, 150*time.Millisecond)
		e.sim.Logf("slow route: %v and %v, by %v", a, b, delay)
		e.sim.Net.SetDelay(from, to, delay)
		e.last(3*time.Second+e.duration(), func() { e.sim.Net.SetDelay(from, to, 0) })
	}
}

func (e *episode) slowLink() func() {
	return e.onOne(func(m *member) func() {
		delay := e.between(time.Millisecond, 40*time.Millisecond)
		e.sim.Logf("slow link: %v, by %v", m, delay)
		m.ChangeLink(func(l *simnet.Link) { l.Delay += delay })
		return func() { m.ChangeLink(func(l *simnet.Link) { l.Delay -= delay }) }
	})
}

func (e *episode) slowDisk() func() {
	return e.onOne(func(m *member) func() {
		heal, sync := func() {}, e.between(2*time.Millisecond, 50*time.Millisecond)
		if e.IntN(3) == 0 { // its leaders count as stalled
			heal, sync = e.hurtAll(), e.between(300*time.Millisecond, 3*time.Second)
		}
		e.sim.Logf("slow disk: %v, %v for a sync", m, sync)
		m.SetSyncTime(sync)
		return func() {
			m.SetSyncTime(e.syncTime)
			heal()
		}
	})
}

// lowDisk puts a node below its disk reserve. Only the cache's clients expect writes to be refused.
func (e *episode) lowDisk() func() {
	if !e.has("cache") {
		return nil
	}
	return e.onOne(func(m *member) func() {
		e.sim.Logf("low disk: %v", m)
		e.configureNode(m, "disk-reserve", "100000gb")
		return func() { e.configureNode(m, "disk-reserve", "0") }
	})
}

// breakConnections resets connections between nodes, which loses requests and replies. Others
// are closed with their data on a slow route, so that it arrives after that of the next connection.
func (e *episode) breakConnections() func() {
	return func() {
		e.sim.Logf("broken connections")
		for range 10 {
			from, to, late := e.anyMember().Host(), e.anyMember().Host(), e.IntN(2) == 0
			e.sim.Net.SetDelay(from, to, e.between(time.Millisecond, 150*time.Millisecond))
			time.Sleep(e.between(10*time.Millisecond, 200*time.Millisecond))
			for _, conn := range e.sim.Net.Conns(from, to) {
				if late {
					conn.Close()
				} else {
					conn.Reset()
				}
			}
			e.sim.Net.SetDelay(from, to, 0)
		}
	}
}

// peerTimeout is how long a node waits for any answer on a connection, before it opens another.
const peerTimeout = 5 * time.Second

// halfOpen silences a node's connections to its clients and to one peer. New connections work.
func (e *episode) halfOpen() func() {
	return e.onOne(func(m *member) func() {
		peer := e.anyMember()
		e.sim.Logf("half-open connections: %v to its clients and %v", m, peer)
		heal := e.hurtAll() // a node learns of it only by a timeout, and may hold keys until then
		relink := sync.OnceFunc(e.load.Clock.CutLink())
		time.AfterFunc(peerTimeout, relink)
		conns := slices.Concat(e.sim.ClientConns(m.Machine), e.sim.Net.Conns(m.Host(), peer.Host()))
		for _, conn := range conns {
			conn.Silence()
		}
		return func() {
			resetAll(conns) // as their keepalives would
			relink()
			heal()
		}
	})
}

// stepClocks steps some wall clocks, which must change the length of no TTL.
func (e *episode) stepClocks() func() {
	return func() {
		e.locked(func() { e.wrongClocks = true })
		e.excuseClocks()
		for range 1 + e.IntN(4) {
			m, offset := e.anyMember(), e.between(-5*time.Second, 5*time.Second)
			e.sim.Logf("clock step: %v, to %v", m, offset)
			m.SetClock(offset)
			defer m.SetClock(0)
			time.Sleep(e.between(100*time.Millisecond, 2*time.Second))
		}
	}
}

// excuseClocks relaxes the checks of TTLs if clocks are wrong while a quorum is lost. A majority that
// restarts has only its wall clocks to measure the downtime with.
func (h *history) excuseClocks() {
	var wrong bool
	if h.locked(func() { wrong = h.wrongClocks }); wrong && h.tracker.QuorumLost() {
		end := h.load.Clock.Disturb(h.tracker.LastHealthy())
		h.atEnd(func() { end(10 * time.Second) })
	}
}
