//go:build linux

package clients

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const (
	// driverStep is in every write of a driver, and in none of its other requests.
	driverStep = 7777
	driverTTL  = 15 * time.Second
	// leavesWithin is below the server's request-timeout and the clients' read timeouts, so
	// only failure detection meets it. The test logs the actual times.
	leavesWithin = 8 * time.Second
)

type faultRig struct {
	*cluster.Cluster
	isolate func(*cluster.Node)
	victim  *cluster.Node // the leader, and the only node that the clients were given
	proxy   *muteProxy    // in front of victim
}

// Each client has five kinds of write applied but not answered when the fault strikes. They
// must return their own results, and its lock, registration, view, watch and worker carry on.
func TestClientsSurviveFaults(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, fault := range map[string]func(*testing.T, faultRig){
		"kill":       func(t *testing.T, r faultRig) { r.victim.Kill(t) },
		"freeze":     func(t *testing.T, r faultRig) { r.victim.Pause(t) },
		"partition":  func(_ *testing.T, r faultRig) { r.isolate(r.victim) },
		"lost reply": func(_ *testing.T, r faultRig) { r.proxy.closeMuted() },
		"partition with report-role master": func(t *testing.T, r faultRig) {
			r.victim.Do(t, "CONFIG", "SET", "report-role", "master")
			r.isolate(r.victim)
		},
		"restart": func(t *testing.T, r faultRig) {
			r.KillAll(t)
			r.StartAll(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runFault(t, fault)
		})
	}
}

func runFault(t *testing.T, fault func(*testing.T, faultRig)) {
	c, isolate := rig.StartBehindProxies(t)
	c.WaitUpgraded(t)
	victim := c.Leader(t)
	witness := c.Others(victim)[0]
	proxy := newMuteProxy(t, victim.Addr)
	drivers := startDrivers(t, proxy.addr)

	proxy.muting.Store(true)
	written := writeAll(drivers)
	requireApplied(t, witness, drivers, 1)
	proxy.muting.Store(false)
	fault(t, faultRig{c, isolate, victim, proxy})
	struck := time.Now()
	requireResults(t, written, drivers, 1, func(name string, at time.Time) {
		t.Logf("%s: answered %v after the fault", name, at.Sub(struck).Round(time.Millisecond))
		if at.Sub(struck) > leavesWithin {
			t.Errorf("%s took longer than %v", name, leavesWithin)
		}
	})
	requireResults(t, writeAll(drivers), drivers, 2, func(string, time.Time) {})
	requireApplied(t, witness, drivers, 2)

	requireRenewals(t, witness, drivers)
	witness.Do(t, "SADD", "pool", "late")
	want := fmt.Sprintf("held asyncio,go,late,node,sync %d,%d", driverStep, 2*driverStep)
	for name, d := range drivers {
		cluster.Poll(t, cluster.LeaderWithin, name+" to report "+want, func() error {
			if got := d("status"); got != want {
				return fmt.Errorf("it reports %s", got)
			}
			return nil
		})
	}
}

type writeResult struct {
	name, replies string
	at            time.Time
}

func writeAll(drivers map[string]driver) <-chan writeResult {
	results := make(chan writeResult, len(drivers))
	for name, d := range drivers {
		go func() { results <- writeResult{name, d("write"), time.Now()} }() // ends with the driver
	}
	return results
}

// requireResults checks the replies to the nth "write" of each driver.
func requireResults(t *testing.T, results <-chan writeResult, drivers map[string]driver, n int, answered func(name string, at time.Time)) {
	t.Helper()
	one, first, second := n*driverStep, (2*n-1)*driverStep, 2*n*driverStep
	want := fmt.Sprint(one, first, second, first, second, one)
	for range drivers {
		select {
		case r := <-results:
			if r.replies != want {
				t.Fatalf("%s: write %d returned %q, want %q", r.name, n, r.replies, want)
			}
			answered(r.name, r.at)
		case <-time.After(clientsWithin):
			t.Fatalf("write %d has not returned in every client", n)
		}
	}
}

// requireApplied waits until the server has n "write"s of each driver, no more and no fewer.
func requireApplied(t *testing.T, node *cluster.Node, drivers map[string]driver, n int) {
	t.Helper()
	for name := range drivers {
		for key, want := range map[string]int{"incr": n * driverStep, "pipeline": 2 * n * driverStep, "transaction": 2 * n * driverStep, "fence": n * driverStep, "handled": n} {
			cluster.Poll(t, cluster.LeaderWithin, fmt.Sprintf("%s:%s to be %d", name, key, want), func() error {
				reply, err := cluster.Do(node.Addr, "GET", name+":"+key)
				if err == nil && reply.Str != strconv.Itoa(want) {
					err = fmt.Errorf("it is %q", reply.Str)
				}
				return err
			})
		}
	}
}

// requireRenewals waits until each driver has renewed its lock and its registration.
func requireRenewals(t *testing.T, node *cluster.Node, drivers map[string]driver) {
	t.Helper()
	var waiting [][]string
	for name := range drivers {
		waiting = append(waiting, []string{"PTTL", name + ":lock"}, []string{"PTTL", "pool", name})
	}
	last := map[string]int64{}
	cluster.Poll(t, cluster.LeaderWithin, "renewals", func() error {
		time.Sleep(200 * time.Millisecond)
		waiting = slices.DeleteFunc(waiting, func(command []string) bool {
			before, seen := last[fmt.Sprint(command)]
			left := node.Do(t, command...).Int
			last[fmt.Sprint(command)] = left
			return seen && before > 0 && left > before
		})
		if len(waiting) > 0 {
			return fmt.Errorf("none of %v: %v", waiting, last)
		}
		return nil
	})
}

// muteProxy passes connections on to a node. While muting is set, a connection that carries a
// driver's write gets no more replies.
type muteProxy struct {
	addr   string
	muting atomic.Bool
	muted  sync.Map // the set of those connections
}

func newMuteProxy(t *testing.T, node string) *muteProxy {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	p := &muteProxy{addr: listener.Addr().String()}
	go func() { // ends with the listener
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.pass(client, node) // ends with either side
		}
	}()
	return p
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(data []byte) (int, error) { return f(data) }

func (p *muteProxy) pass(client net.Conn, node string) {
	defer client.Close()
	upstream, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	go func() { // ends with either side
		defer upstream.Close()
		io.Copy(writerFunc(func(request []byte) (int, error) {
			if p.muting.Load() && bytes.Contains(request, fmt.Appendf(nil, "\n%d\r", driverStep)) {
				p.muted.Store(client, true)
			}
			return upstream.Write(request)
		}), client)
	}()
	io.Copy(writerFunc(func(reply []byte) (int, error) {
		if _, muted := p.muted.Load(client); muted {
			return len(reply), nil
		}
		return client.Write(reply)
	}), upstream)
}

func (p *muteProxy) closeMuted() {
	for client := range p.muted.Range {
		client.(net.Conn).Close()
	}
}

// The clients' probes have their connections, so the node still answers those.
func TestClientsLeaveAFullNode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	c.WaitUpgraded(t)
	rig.WaitKnown(t, c, 1)
	full, witness := c.Nodes[0], c.Nodes[1]
	drivers, operator := startDrivers(t, full.Addr), full.Dial(t)
	ask := func(args ...string) string {
		reply, err := operator.Do(args...)
		if err != nil || reply.IsError() {
			t.Fatalf("%s got %q (error: %v)", args, reply.Str, err)
		}
		return reply.Str
	}
	ask("CONFIG", "SET", "maxclients", "1")
	written := writeAll(drivers)
	cluster.Poll(t, leavesWithin, "the clients to leave", func() error {
		clients := strings.Split(strings.TrimSpace(ask("CLIENT", "LIST")), "\n")
		for _, line := range clients {
			if strings.Contains(line, " flags=b ") {
				ask("CLIENT", "KILL", "ID", strings.TrimPrefix(strings.Fields(line)[0], "id="))
			}
		}
		const loops = 3 // of a driver: its view, watch and worker
		if moved := strings.Count(witness.Do(t, "CLIENT", "LIST").Str+c.Nodes[2].Do(t, "CLIENT", "LIST").Str, " flags=b "); moved < loops*len(drivers) {
			return fmt.Errorf("%d loops have moved; left are %q", moved, clients)
		}
		return nil
	})
	requireResults(t, written, drivers, 1, func(string, time.Time) {})
	requireRenewals(t, witness, drivers)
	requireApplied(t, witness, drivers, 1)
}
