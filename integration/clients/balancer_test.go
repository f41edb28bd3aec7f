//go:build linux

package clients

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const (
	// unreachable is the address that the nodes advertise, so that the clients cannot avoid the balancer.
	unreachable = "127.0.0.1:1"
	// inRotationFor is how long a failed node still gets new connections.
	inRotationFor = 2 * time.Second
	// recoversWithin is below the clients' read timeouts. With affinity they can leave only after inRotationFor.
	recoversWithin = inRotationFor + leavesWithin
)

// A policy chooses a node for the nth connection of a client, counted from 0.
type policy func(n int, nodes []*cluster.Node) *cluster.Node

func atRandom(_ int, nodes []*cluster.Node) *cluster.Node   { return nodes[rand.N(len(nodes))] }
func roundRobin(n int, nodes []*cluster.Node) *cluster.Node { return nodes[n%len(nodes)] }
func affinity(_ int, nodes []*cluster.Node) *cluster.Node   { return nodes[0] }

// hideFirstNode sends a client's probe to the last node, and all its other connections to the first.
func hideFirstNode(n int, nodes []*cluster.Node) *cluster.Node {
	if n == 0 {
		return nodes[len(nodes)-1]
	}
	return nodes[0]
}

// Each client has calls, renewals, a view, a watch, a worker and all kinds of waiters at the node that fails.
func TestClientsLeaveAFailedNodeBehindABalancer(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, policies := range map[string]struct{ before, after policy }{
		"random":      {hideFirstNode, atRandom},
		"round robin": {hideFirstNode, roundRobin},
		"affinity":    {affinity, affinity},
	} {
		for _, fault := range []string{"freeze", "partition"} {
			t.Run(name+" "+fault, func(t *testing.T) {
				t.Parallel()
				runBalancerFault(t, fault, policies.before, policies.after)
			})
		}
	}
}

func runBalancerFault(t *testing.T, fault string, before, after policy) {
	c, isolate := startUnreachable(t)
	leader := c.Leader(t)
	victim, witness := c.Others(leader)[0], c.Others(leader)[1]
	b := newBalancer()
	b.route(before, victim, witness, leader)
	drivers := startWaitingDrivers(t, c, b)
	requireResults(t, writeAll(drivers), drivers, 1, func(string, time.Time) {})
	requireApplied(t, witness, drivers, 1)

	b.route(after, victim, witness, leader)
	if fault == "freeze" {
		victim.Pause(t)
	} else {
		isolate(victim)
	}
	struck := time.Now()
	drop := time.AfterFunc(inRotationFor, func() { b.route(after, witness, leader) })
	defer drop.Stop()
	written := writeAll(drivers)
	requireWoken(t, witness, drivers, recoversWithin)
	t.Logf("all waiters had woken %v after the fault", time.Since(struck).Round(time.Millisecond))
	requireResults(t, written, drivers, 2, func(name string, at time.Time) {
		t.Logf("%s: answered %v after the fault", name, at.Sub(struck).Round(time.Millisecond))
		if at.Sub(struck) > recoversWithin {
			t.Errorf("%s took longer than %v", name, recoversWithin)
		}
	})
	requireApplied(t, witness, drivers, 2)
	requireRenewals(t, witness, drivers)
	want := fmt.Sprintf("held asyncio,go,node,sync %d,%d", driverStep, 2*driverStep)
	for name, d := range drivers {
		got := d("status")
		if got != want {
			t.Errorf("%s reports %q, want %q", name, got, want)
		}
	}
}

func TestClientsKeepTheirConnectionsBehindAHealthyBalancer(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	// The Node driver has two clients. Python's subscriber probes too while it connects.
	probesPerNode := map[string]int64{"go": 1, "node": 2, "sync": 2, "asyncio": 2}
	for name, test := range map[string]struct {
		policy policy
		nodes  int64 // that it reaches
	}{
		"round robin": {roundRobin, 3},
		"one node":    {affinity, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := startUnreachable(t)
			b := newBalancer()
			b.route(test.policy, c.Nodes...)
			drivers := startWaitingDrivers(t, c, b)
			requireResults(t, writeAll(drivers), drivers, 1, func(string, time.Time) {})
			requireNoDials(t, b)
			for name, front := range b.fronts {
				probes, limit := front.probes.Load(), probesPerNode[name]*test.nodes
				if probes > limit {
					t.Errorf("%s has %d connections for probes, want at most %d", name, probes, limit)
				}
			}

			c.Leader(t).Do(t, "SENTINEL", "FAILOVER", rig.MasterName)
			requireNoDials(t, b)
			requireWoken(t, c.Nodes[0], drivers, cluster.LeaderWithin)
			for name, front := range b.fronts {
				closed := front.closed.Load()
				if closed > 0 {
					t.Errorf("%s has closed %d connections that were in use", name, closed)
				}
			}
		})
	}
}

// While no node answers, new connections can do no better than the old ones. The user is restricted,
// and the probes on new connections must not try again what it was denied.
func TestClientsDialSlowlyBehindABalancerInAnOutage(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const outage, maxDials = 3 * time.Second, 30
	c, _ := startUnreachable(t)
	b := newBalancer()
	b.route(roundRobin, c.Nodes...)
	c.Nodes[0].Do(t, "ACL", "SETUSER", "default", "-role")
	drivers := startWaitingDrivers(t, c, b)
	requireNoDials(t, b)
	before := b.dials()
	for _, n := range c.Nodes {
		n.Do(t, "ACL", "LOG", "RESET")
	}
	for _, n := range c.Nodes {
		n.Pause(t)
	}
	time.Sleep(outage) // dials are counted meanwhile
	for name, dials := range b.dials() {
		dials -= before[name]
		closed := b.fronts[name].closed.Load()
		t.Logf("%s: %d dials", name, dials)
		if dials > maxDials || closed > 0 {
			t.Errorf("%s has opened %d connections, and closed %d that were in use", name, dials, closed)
		}
	}
	for _, n := range c.Nodes {
		n.Resume(t)
	}
	cluster.Poll(t, cluster.LeaderWithin, "a leader", func() error {
		reply, err := c.Nodes[0].Try("SET", "key", "value")
		if err == nil && reply.IsError() {
			err = errors.New(reply.Str)
		}
		return err
	})
	requireWoken(t, c.Nodes[0], drivers, cluster.LeaderWithin)
	for _, n := range c.Nodes {
		denials := n.Do(t, "ACL", "LOG").Elems
		if len(denials) > 0 {
			t.Errorf("the ACL LOG of %s has %v", n.Name, denials)
		}
	}
}

func startUnreachable(t *testing.T) (*cluster.Cluster, func(*cluster.Node)) {
	c, isolate := rig.NewBehindProxies(t, "--advertise", unreachable)
	c.StartAll(t)
	c.WaitUpgraded(t)
	return c, isolate
}

// startWaitingDrivers starts the drivers behind b, and returns when their waiters have reached the nodes.
func startWaitingDrivers(t *testing.T, c *cluster.Cluster, b *balancer) map[string]driver {
	drivers := startDriversAt(t, func(name string) string { return b.listen(t, name) })
	for name, d := range drivers {
		c.Nodes[0].Do(t, "LOCK", name+":gate", "test", "600000")
		c.Nodes[0].Do(t, "LOCK", name+":election", "test", "600000")
		got := d("wait")
		if got != "waiting" {
			t.Fatalf("%s does not wait: %s", name, got)
		}
	}
	cluster.Poll(t, cluster.LeaderWithin, "the drivers to wait", func() error {
		const blocking = 6 // of a driver: its view, watch, worker, lock waiter, candidate and BLPOP
		var clients string
		for _, n := range c.Nodes {
			clients += n.Do(t, "CLIENT", "LIST").Str
		}
		if strings.Count(clients, " flags=b ") < blocking*len(drivers) || strings.Count(clients, " sub=1 ") < len(drivers) {
			return fmt.Errorf("the clients are\n%s", clients)
		}
		return nil
	})
	return drivers
}

// requireWoken gives the drivers' waiters what they wait for.
func requireWoken(t *testing.T, node *cluster.Node, drivers map[string]driver, within time.Duration) {
	t.Helper()
	for name := range drivers {
		node.Do(t, "UNLOCK", name+":gate", "test")
		node.Do(t, "UNLOCK", name+":election", "test")
		node.Do(t, "RPUSH", name+":list", "item")
	}
	cluster.Poll(t, within, "all waiters to wake", func() error {
		node.Do(t, "PUBLISH", "news", "item")
		var asleep []string
		for name := range drivers {
			for _, waiter := range []string{"lock", "election", "list", "subscriber"} {
				woken := node.Do(t, "SISMEMBER", name+":woken", waiter).Int == 1
				if !woken {
					asleep = append(asleep, name+" "+waiter)
				}
			}
		}
		if len(asleep) > 0 {
			return fmt.Errorf("these still wait: %q", asleep)
		}
		return nil
	})
}

// requireNoDials waits until no client has opened a connection for longer than the longest backoff.
func requireNoDials(t *testing.T, b *balancer) {
	t.Helper()
	cluster.Poll(t, cluster.LeaderWithin, "the clients to stop dialing", func() error {
		before := b.dials()
		time.Sleep(1500 * time.Millisecond) // longer than the pause between dials
		after := b.dials()
		if !maps.Equal(before, after) {
			return fmt.Errorf("their dials went from %v to %v", before, after)
		}
		return nil
	})
}

// balancer passes each connection on to one node, and closes none by itself.
type balancer struct {
	fronts map[string]*front // by client
	choose atomic.Pointer[func(n int) *cluster.Node]
}

// front counts the connections of one client.
type front struct {
	dials  atomic.Int64
	probes atomic.Int64 // are open, and exist for probes
	closed atomic.Int64 // by the client, after they had carried work
}

var (
	probeCommand     = regexp.MustCompile(`(?i)\nROLE\r`)
	discoveryCommand = regexp.MustCompile(`(?i)\nSENTINEL\r`)
	upkeepCommand    = regexp.MustCompile(`(?i)\n(LOCK|LEASE|PEXPIREMEMBER|PERSIST)\r`) // renewals and acknowledgements
	workCommand      = regexp.MustCompile(`(?i)\n(INCRBY|CHANGES|BLPOP|SUBSCRIBE)\r`)
)

// connectionUse is what a connection has carried.
type connectionUse struct {
	probes, discovery, upkeep, work bool
	openedByProbe                   bool
}

func (u *connectionUse) add(request []byte) {
	if !u.probes && probeCommand.Match(request) {
		u.probes, u.openedByProbe = true, !u.discovery && !u.upkeep
	}
	u.discovery = u.discovery || discoveryCommand.Match(request)
	u.upkeep = u.upkeep || upkeepCommand.Match(request)
	u.work = u.work || workCommand.Match(request)
}

// isForProbes is false if a probe has only borrowed the connection. Python's take any idle one of the
// upkeep, which has as many as its commands have ever overlapped.
func (u *connectionUse) isForProbes() bool {
	return u.probes && !u.work && (u.openedByProbe || !u.upkeep)
}

func newBalancer() *balancer { return &balancer{fronts: map[string]*front{}} }

func (b *balancer) route(p policy, nodes ...*cluster.Node) {
	b.choose.Store(new(func(n int) *cluster.Node { return p(n, nodes) }))
}

func (b *balancer) dials() map[string]int64 {
	dials := map[string]int64{}
	for name, f := range b.fronts {
		dials[name] = f.dials.Load()
	}
	return dials
}

// listen returns the address for a client.
func (b *balancer) listen(t *testing.T, name string) string {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	f := &front{}
	b.fronts[name] = f
	go func() { // ends with the listener
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			choose := *b.choose.Load()
			node := choose(int(f.dials.Add(1) - 1))
			go f.pass(client, node.Addr) // ends with either side
		}
	}()
	return listener.Addr().String()
}

func (f *front) pass(client net.Conn, node string) {
	defer client.Close()
	upstream, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	defer upstream.Close()
	go func() { // ends with either side
		defer client.Close()
		io.Copy(client, upstream)
	}()
	var use connectionUse
	var probes bool
	setProbing := func(now bool) {
		switch {
		case now && !probes:
			f.probes.Add(1)
		case !now && probes:
			f.probes.Add(-1)
		}
		probes = now
	}
	defer setProbing(false)
	_, err = io.Copy(writerFunc(func(request []byte) (int, error) {
		use.add(request)
		setProbing(use.isForProbes())
		return upstream.Write(request)
	}), client)
	if use.work && !errors.Is(err, net.ErrClosed) {
		f.closed.Add(1)
	}
}
