// Package sim runs whole coordd servers in a testing/synctest bubble, from RESP connections to
// the files of the log. Only the network, the clocks and the time that a sync takes are simulated.
// Computing takes no simulated time, so no verdict depends on how busy the real machine is.
//
// A Cluster is a cluster.Cluster whose nodes run on Machines. Reach them through their Node, or
// through Cluster.Dial: their addresses exist only in the simulation.
//
// The simulation differs from real machines in these ways:
//
//   - A paused node sends, receives, syncs and applies nothing, but its timers run. A write that a pause holds
//     for 20 s stops the node, as a hung disk does.
//   - A power loss drops the writes that wait for their sync. Torn writes are left to the crash point tests
//     of raftfsm.
//   - A write is slow only if it has the argument [Slow], or its node is paused while it is applied. A script
//     that runs on copies is never slow.
//   - Connections have no TLS, and none of the arrival order that a Linux socket gives.
//   - Simulated time stops while a goroutine waits for a sync.Mutex. A lock that is held across a wait must
//     be a longlock.Mutex.
package sim

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/longlock"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

const (
	clientHost  = "127.0.1.1"
	linkDelay   = 100 * time.Microsecond
	networkTick = 250 * time.Microsecond
	// stallLimit is the real time after which a simulation that does not advance is given up.
	stallLimit = time.Minute
)

// Cluster is a simulated cluster. The methods that it adds are safe for concurrent use.
type Cluster struct {
	*cluster.Cluster
	Net *simnet.Network

	dir       string
	began     time.Time
	outside   chan func() // belongs to no bubble
	finished  chan bool   // the same
	processes sync.WaitGroup
	copying   longlock.Mutex // held from synctest.Wait until a disk has been copied
	hosts     atomic.Int32   // addresses that were handed out
	dirs      atomic.Int32   // and directories
	commands  atomic.Pointer[[]string]
	resumed   atomic.Pointer[func(time.Duration)] // see OnFrozenCommand
	state     stateWatch

	mu        sync.Mutex // guards all below
	machines  []*Machine
	log       []logLine
	cuts      map[[2]string]int // how many faults have cut each route
	observers []*func(Step)
}

// Start runs a test on a cluster whose nodes all answer.
func Start(t *testing.T, o cluster.Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	Run(t, o, func(t *testing.T, c *Cluster) {
		c.StartAll(t)
		test(t, c)
	})
}

// Run runs a test on a cluster that has not been started. If the test fails, the nodes' logs are printed.
func Run(t *testing.T, o cluster.Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	c := &Cluster{dir: memoryDir(t), outside: make(chan func()), finished: make(chan bool), cuts: map[[2]string]int{}}
	var beats atomic.Int64
	defer close(c.outside)
	go c.supervise(t.Name(), &beats)
	synctest.Test(t, func(t *testing.T) {
		c.began, c.Net = time.Now(), simnet.New()
		c.Net.Tick = networkTick
		go func() {
			for ; t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
				beats.Add(1)
			}
		}()
		t.Cleanup(func() { c.close(t) })
		o.Simulate = c.newMachine
		c.Cluster = cluster.New(t, o)
		test(t, c)
	})
}

// memoryDir prefers a file system whose syncs take no real time.
func memoryDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "coordd-sim-")
	if err != nil || !hasSpace(dir) {
		_ = os.Remove(dir)
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// supervise runs outside the bubble. It serves Outside, and ends the process with all stacks if
// simulated time stands still, as it does while a goroutine waits for a sync.Mutex.
func (c *Cluster) supervise(test string, beats *atomic.Int64) {
	for {
		before := beats.Load()
		select {
		case f, open := <-c.outside:
			if !open {
				return
			}
			f()
			c.finished <- true
		case <-time.After(stallLimit):
			if beats.Load() == before {
				debug.SetTraceback("all")
				panic(fmt.Sprintf("%s: simulated time stands still; a lock that is held across a wait must be a longlock.Mutex\n%s", test, c.Log()))
			}
		}
	}
}

// Outside runs f in real time, while simulated time stands still.
func (c *Cluster) Outside(f func()) {
	c.outside <- f
	<-c.finished
}

func (c *Cluster) close(t *testing.T) {
	if t.Failed() {
		t.Logf("the nodes' logs:\n%s", c.Log())
	}
	for _, m := range c.Machines() {
		m.discard()
	}
	c.processes.Wait()
	time.Sleep(2 * time.Minute) // for timers that outlive their node
}

// Machines returns the machines in the order of Nodes.
func (c *Cluster) Machines() []*Machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machines
}

// MachineOf returns the machine of a simulated node.
func MachineOf(n *cluster.Node) *Machine { return n.Machine.(*Machine) }

// DialContext is net.Dialer.DialContext for clients. A node's Addr follows its machine like a DNS name.
func (c *Cluster) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(addr)
	for _, m := range c.Machines() {
		if m.firstHost == host {
			addr = net.JoinHostPort(m.Host(), port)
		}
	}
	return c.Net.Dialer(clientHost)(ctx, network, addr)
}

// Dial is cluster.Dial in the simulation.
func (c *Cluster) Dial(addr string) (*cluster.Client, error) {
	return cluster.DialWith(c.DialContext, addr)
}

// ClientConns returns the open connections of clients to a machine.
func (c *Cluster) ClientConns(m *Machine) []*simnet.Conn { return c.Net.Conns(clientHost, m.Host()) }

// Cut holds back what one machine sends to another if cut says so, until heal is called. Cuts may
// overlap. Clients still reach every node.
func (c *Cluster) Cut(cut func(from, to *Machine) bool) (heal func()) {
	var routes [][2]string
	for _, from := range c.Machines() {
		for _, to := range c.Machines() {
			if from != to && cut(from, to) {
				routes = append(routes, [2]string{from.Host(), to.Host()})
			}
		}
	}
	count := func(change int) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, r := range routes {
			c.cuts[r] += change
			c.Net.SetCutOneWay(r[0], r[1], c.cuts[r] > 0)
		}
	}
	count(1)
	return sync.OnceFunc(func() { count(-1) })
}

// Isolate cuts a machine off from all others.
func (c *Cluster) Isolate(m *Machine) (heal func()) {
	return c.Cut(func(from, to *Machine) bool { return from == m || to == m })
}
