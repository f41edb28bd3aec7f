package raftfsm

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/internal/testhook"
	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// sim is a cluster of real nodes with real files, on a simulated network and clock. Nodes have
// the product's default timeouts.
type sim struct {
	t      *testing.T
	net    *simnet.Network
	dir    string
	change func(*Config)
	hosts  []*simHost // changed by the test's goroutine only

	ctx        context.Context // ends with the test
	background sync.WaitGroup

	mu  sync.Mutex // guards log
	log bytes.Buffer
}

// simHost is a machine on which a node is started and stopped.
type simHost struct {
	sim  *sim
	addr string
	id   string
	cfg  Config

	syncTime atomic.Int64 // of one fsync, in ns
	slowTime atomic.Int64 // of applying a command that starts with "slow"
	starved  atomic.Bool
	lingers  atomic.Bool // the process goes on after the node has left the cluster
	node     atomic.Pointer[Node]
	toys     sync.Map // by group

	cancel  context.CancelFunc // stops the process; nil while there is none
	stopped chan struct{}      // closed when it has ended
}

// simulate runs a test on a bootstrapped cluster. change, if not nil, adjusts every node.
func simulate(t *testing.T, size int, change func(*Config), test func(s *sim)) {
	short.Skip(t)
	dir := memoryDir(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		s := &sim{t: t, net: simnet.New(), dir: dir, change: change, ctx: ctx}
		defer func() {
			cancel()
			for _, h := range s.hosts {
				h.kill()
			}
			s.background.Wait()
			time.Sleep(time.Minute) // for timers that outlive their node
			if t.Failed() {
				t.Log("\n" + s.logText())
			}
		}()
		for range size {
			s.newHost()
		}
		for _, h := range s.hosts {
			h.cfg.BootstrapExpect, h.cfg.Join = size, s.addrs()
			h.start()
		}
		s.await(time.Minute, "the cluster is ready", func() bool {
			return !slices.ContainsFunc(s.hosts, func(h *simHost) bool {
				n := h.node.Load()
				return n == nil || !n.allReady() || len(n.Members()) < size
			})
		})
		test(s)
	})
}

func (s *sim) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(b)
}

func (s *sim) logText() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func (s *sim) logf(format string, args ...any) {
	fmt.Fprintf(s, "time=%s == %s\n", time.Now().UTC().Format("2006-01-02T15:04:05.000Z"), fmt.Sprintf(format, args...))
}

func (s *sim) addrs() (addrs []string) {
	for _, h := range s.hosts {
		addrs = append(addrs, h.addr)
	}
	return addrs
}

// newHost adds a machine whose node will join the others.
func (s *sim) newHost() *simHost {
	name := string(rune('a' + len(s.hosts)))
	h := &simHost{sim: s, addr: name + ":1", id: name}
	h.cfg = Config{
		Dir: filepath.Join(s.dir, name), PeerAdvertise: h.addr, ClientAddr: h.addr, Groups: 1, Join: s.addrs(),
		RaftLog: "bolt", HeartbeatTimeout: 500 * time.Millisecond, ElectionTimeout: 500 * time.Millisecond,
		SnapshotEntries: 16384, SnapshotBytes: 64 << 20,
		Fatal: func(err error) { s.t.Errorf("%s: fatal: %v", name, err) },
		Log:   slog.New(slog.NewTextHandler(s, nil)).With("host", name),
		NewMachine: func(group uint32, _ int) Machine {
			machine := newToy()
			h.toys.Store(group, machine)
			return simToy{machine, h}
		},
		Dial: s.net.Dialer(h.addr),
		hooks: testhook.Hooks{
			Sync: h.sync, BootTime: func() time.Duration { return time.Duration(time.Now().UnixNano()) },
			Yield: func() {
				if h.starved.Load() {
					time.Sleep(starvedDelay)
				}
			},
		},
	}
	if s.change != nil {
		s.change(&h.cfg)
	}
	dir, err := storage.OpenDir(h.cfg.Dir)
	if err == nil {
		defer dir.Close()
		err = dir.Update(func(f *storage.NodeFile) { f.ID = h.id })
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.net.SetLink(h.addr, simnet.Link{Delay: 100 * time.Microsecond})
	h.setSyncTime(time.Millisecond)
	s.hosts = append(s.hosts, h)
	return h
}

func (h *simHost) String() string { return h.id }

func (h *simHost) setSyncTime(d time.Duration) { h.syncTime.Store(int64(d)) }

func (h *simHost) sync() { time.Sleep(time.Duration(h.syncTime.Load())) }

const starvedDelay = 40 * time.Millisecond

// setStarved delays the node's scheduler and its messages.
func (h *simHost) setStarved(starved bool) {
	h.sim.net.ChangeLink(h.addr, func(link *simnet.Link) {
		if h.starved.Swap(starved) {
			link.Delay -= starvedDelay
		}
		if starved {
			link.Delay += starvedDelay
		}
	})
}

func (h *simHost) setMTU(bytes int) {
	h.sim.net.ChangeLink(h.addr, func(link *simnet.Link) { link.MTU = bytes })
}

type simToy struct {
	*toy
	host *simHost
}

func (m simToy) Apply(index uint64, now int64, cmds [][]byte) [][]byte {
	for _, c := range cmds {
		if bytes.HasPrefix(c, []byte("slow")) {
			time.Sleep(time.Duration(m.host.slowTime.Load()))
		}
	}
	return m.toy.Apply(index, now, cmds)
}

// start starts the node's process unless it runs, and returns at once. Like the server, the
// process ends when the node has left the cluster.
func (h *simHost) start() {
	if h.cancel != nil {
		return
	}
	s, previous := h.sim, h.stopped
	ctx, cancel := context.WithCancel(s.ctx)
	cfg, stopped := h.cfg, make(chan struct{})
	h.cancel, h.stopped = cancel, stopped
	s.background.Go(func() {
		defer close(stopped)
		if previous != nil {
			<-previous
		}
		var n *Node
		var err error
		if cfg.PeerListener, err = s.net.Listen(h.addr); err == nil {
			n, err = Open(ctx, cfg)
		}
		if err != nil {
			if ctx.Err() == nil && !strings.Contains(err.Error(), "was removed") {
				s.t.Errorf("%v does not start: %v", h, err)
			}
			return
		}
		h.node.Store(n)
		select {
		case <-ctx.Done():
		case <-n.Left():
			if h.lingers.Load() {
				<-ctx.Done()
			}
		}
		h.node.Store(nil)
		_ = n.Close()
	})
}

// stop shuts the node down gracefully, without waiting.
func (h *simHost) stop() {
	if h.cancel != nil {
		h.cancel()
		h.cancel = nil
	}
}

// kill ends the node's process, whose sockets close.
func (h *simHost) kill() {
	if n := h.node.Swap(nil); n != nil {
		n.Abort()
	}
	h.stop()
}

// setIsolated cuts or restores the links to all other hosts.
func (h *simHost) setIsolated(cut bool) {
	for _, other := range h.sim.others(h) {
		h.sim.net.SetCut(h.addr, other.addr, cut)
	}
}

// refuseInbound closes the connections that other hosts have dialed, and refuses new ones.
func (h *simHost) refuseInbound() {
	for _, other := range h.sim.others(h) {
		h.sim.refuse(other, h)
	}
}

// refuse closes the connections that one host has dialed to another, and refuses new ones.
func (s *sim) refuse(from, to *simHost) {
	s.net.SetRefused(from.addr, to.addr, true)
	for _, conn := range s.net.Conns(from.addr, to.addr) {
		conn.Close()
	}
}

func (s *sim) others(except ...*simHost) []*simHost {
	return slices.DeleteFunc(slices.Clone(s.hosts), func(h *simHost) bool { return slices.Contains(except, h) })
}

// group returns the node's replica, or nil.
func (h *simHost) group(id uint32) *Group {
	if n := h.node.Load(); n != nil {
		return n.host.get(id)
	}
	return nil
}

func (h *simHost) list(group uint32, key string) []string {
	machine, _ := h.toys.Load(group)
	return machine.(*toy).list(key)
}

// write reports whether a command is acknowledged through this node within limit.
func (h *simHost) write(group uint32, cmd string, limit time.Duration) bool {
	n := h.node.Load()
	if n == nil || n.Route(group) == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(h.sim.ctx, limit)
	defer cancel()
	_, err := n.Route(group).Propose(ctx, [][]byte{[]byte(cmd)})
	return err == nil
}

// reads reports whether the replica serves a linearizable read within limit.
func (h *simHost) reads(group uint32, limit time.Duration) bool {
	g := h.group(group)
	if g == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(h.sim.ctx, limit)
	defer cancel()
	_, err := g.ReadIndex(ctx)
	return err == nil
}

// mustWrite fails the test unless a write to group 1 is acknowledged within limit.
func (h *simHost) mustWrite(cmd string, limit time.Duration) {
	h.sim.t.Helper()
	if !h.write(1, cmd, limit) {
		h.sim.t.Fatalf("%.20q through %v is not acknowledged within %v", cmd, h, limit)
	}
}

// leading returns the host that serves a group in the highest term, or nil.
func (s *sim) leading(group uint32) (leader *simHost) {
	var highest uint64
	for _, h := range s.hosts {
		if g := h.group(group); g != nil && g.LeaderTerm() > highest {
			leader, highest = h, g.LeaderTerm()
		}
	}
	return leader
}

// roles waits for a leader of group 1, and returns it and the other hosts.
func (s *sim) roles() (leader *simHost, followers []*simHost) {
	s.t.Helper()
	s.await(time.Minute, "group 1 has a leader", func() bool { leader = s.leading(1); return leader != nil })
	return leader, s.others(leader)
}

// await fails the test unless ok becomes true within limit.
func (s *sim) await(limit time.Duration, what string, ok func() bool) {
	s.t.Helper()
	testwait.Within(s.t, limit, what, ok)
}

// awaitVoters waits until the leaders of the meta group and group 1 have committed so many voters.
func (s *sim) awaitVoters(limit time.Duration, count int) {
	s.t.Helper()
	for group := range uint32(2) {
		s.await(limit, fmt.Sprintf("group %d has %d voters", group, count), func() bool {
			leader := s.leading(group)
			return leader != nil && len(leader.group(group).replica.Voters()) == count && leader.write(group, "{}", time.Second)
		})
	}
}

// keepWriting sends a command through h at every interval, until the test ends.
func (s *sim) keepWriting(h *simHost, cmd string, interval time.Duration) {
	s.background.Go(func() {
		for ; s.ctx.Err() == nil; time.Sleep(interval) {
			s.background.Go(func() { h.write(1, cmd, 10*time.Second) })
		}
	})
}
