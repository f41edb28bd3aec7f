package sim

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

const (
	clientPort = "6379"
	peerPort   = "16379"
	// firstSyncTime is how long an fsync takes until SetSyncTime.
	firstSyncTime = time.Millisecond
)

// Machine is a host with a disk and a wall clock, on which one node is started and stopped. It
// implements cluster.Machine. Only one goroutine at a time may start, stop or pause the node.
type Machine struct {
	Name      string
	cluster   *Cluster
	firstHost string

	syncTime, clockOffset atomic.Int64

	mu      sync.Mutex // guards all below
	host    string
	dir     string
	process *process // the latest, or nil
}

func (c *Cluster) newMachine(n *cluster.Node) {
	m := &Machine{Name: n.Name, cluster: c, dir: c.NewDir()}
	m.Move()
	m.SetSyncTime(firstSyncTime)
	m.firstHost = m.host
	n.Machine, n.Addr, n.PeerAddr = m, net.JoinHostPort(m.host, clientPort), m.PeerAddr()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines = append(c.machines, m)
}

// String returns the name.
func (m *Machine) String() string { return m.Name }

func (m *Machine) state() (host, dir string, p *process) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.host, m.dir, m.process
}

// Host returns the machine's IP address.
func (m *Machine) Host() string {
	host, _, _ := m.state()
	return host
}

// PeerAddr returns the address for other nodes' join lists.
func (m *Machine) PeerAddr() string { return net.JoinHostPort(m.Host(), peerPort) }

// Dir returns the data directory. It changes with each crash.
func (m *Machine) Dir() string {
	_, dir, _ := m.state()
	return dir
}

// Move gives a stopped machine an IP address that no other has had.
func (m *Machine) Move() { m.MoveTo(fmt.Sprint("127.0.0.", 10+m.cluster.hosts.Add(1))) }

// MoveTo gives a stopped machine an IP address that no running one has.
func (m *Machine) MoveTo(host string) {
	m.cluster.Net.SetLink(host, simnet.Link{Delay: linkDelay})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.host = host
}

// Wipe gives a stopped machine an empty disk.
func (m *Machine) Wipe() {
	_ = os.RemoveAll(m.Dir()) // only to save space
	m.setDir(m.cluster.NewDir())
}

func (m *Machine) setDir(dir string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dir = dir
}

// SetSyncTime changes how long each fsync of a log or a vote takes.
func (m *Machine) SetSyncTime(d time.Duration) { m.syncTime.Store(int64(d)) }

// SetClock steps the wall clock to so far ahead of the true time.
func (m *Machine) SetClock(offset time.Duration) { m.clockOffset.Store(int64(offset)) }

// ChangeLink changes the machine's link, for peers and clients.
func (m *Machine) ChangeLink(f func(*simnet.Link)) { m.cluster.Net.ChangeLink(m.Host(), f) }

// Dial implements cluster.Machine.
func (m *Machine) Dial(addr string) (*cluster.Client, error) { return m.cluster.Dial(addr) }

// Start implements cluster.Machine. Each flag must be followed by its value.
func (m *Machine) Start(_ cluster.T, flags []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.process = startProcess(m, flags)
}

// Running implements cluster.Machine.
func (m *Machine) Running() bool {
	_, _, p := m.state()
	return p != nil && !p.dead.Load()
}

// Err returns why the node did not start or has stopped by itself, or nil.
func (m *Machine) Err() error {
	if _, _, p := m.state(); p != nil && p.err.Load() != nil {
		return *p.err.Load()
	}
	return nil
}

// Ready reports whether the node has started, and Server.WaitReady succeeds within a second.
func (m *Machine) Ready() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, _, p := m.state()
	srv := p.server.Load()
	return srv != nil && srv.WaitReady(ctx) == nil
}

// SetPaused implements cluster.Machine. A paused node sends, receives, syncs and applies nothing.
// Unlike under SIGSTOP, its timers go on.
func (m *Machine) SetPaused(paused bool) error {
	if _, _, p := m.state(); p != nil && !p.dead.Load() {
		p.setFrozen(paused)
		m.ChangeLink(func(l *simnet.Link) { l.Paused = paused })
	}
	return nil
}

// Stop implements cluster.Machine.
func (m *Machine) Stop(within time.Duration) error {
	_, _, p := m.state()
	p.terminate()
	select {
	case <-p.exited:
		return m.Err()
	case <-time.After(within):
		return fmt.Errorf("%s still runs after %v", m, within)
	}
}

// Interrupt implements cluster.Machine.
func (m *Machine) Interrupt() { _ = m.SetPaused(true) }

// Kill implements cluster.Machine. Sockets close, and a write that has begun reaches the disk.
func (m *Machine) Kill() { m.crash(false) }

// PowerOff is Kill, but peers and clients are told nothing, and what is not synced is lost.
func (m *Machine) PowerOff() { m.crash(true) }

func (m *Machine) crash(powerLoss bool) {
	_, dir, p := m.state()
	if p == nil || !p.die(powerLoss) {
		return
	}
	if !powerLoss {
		time.Sleep(time.Duration(m.syncTime.Load()))
	}
	m.setDir(m.cluster.copyDisk(dir))
	p.release()
}

// discard is Kill for a node that never starts again.
func (m *Machine) discard() {
	if _, _, p := m.state(); p != nil && p.die(false) {
		p.release()
	}
}
