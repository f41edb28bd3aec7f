// Package replicatest runs bare replicas on a simulated network, for the tests of the components
// that are built on them.
package replicatest

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"coordd/internal/testing/simnet"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// Node is a replica of group 1, with what it needs to reach the others.
type Node struct {
	*replica.Replica
	Self    cluster.Member
	Machine *Machine
	Server  *rpc.Server
	Peers   rpc.Client
	Network *simnet.Network
}

// Run starts size replicas in simulated time, and calls test once one of them serves as the
// leader. That one is first. setup, if not nil, is called for each before it is opened.
func Run(t *testing.T, size int, setup func(*Node), test func(t *testing.T, nodes []*Node)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for timers that outlive their replica
		network, nodes := simnet.New(), make([]*Node, size)
		var voters []cluster.Member
		for i := range size {
			voters = append(voters, cluster.Member{ID: fmt.Sprint("n", i), PeerAddr: fmt.Sprint("n", i, ":1")})
		}
		for i, m := range voters {
			nodes[i] = &Node{Self: m, Machine: &Machine{}, Network: network}
			nodes[i].start(t, filepath.Join(dir, m.ID), voters, setup)
		}
		time.Sleep(10 * time.Second)
		leader := slices.IndexFunc(nodes, (*Node).IsLeader)
		if leader < 0 {
			t.Fatal("no leader was elected")
		}
		nodes[0], nodes[leader] = nodes[leader], nodes[0]
		nodes[0].Transport.AllowCommits(nodes[0].Term())
		check(t, nodes[0].Commit(entry.Start, nodes[0].Clock.Now(), 0))
		nodes[0].SetServingTerm(nodes[0].Term())
		test(t, nodes)
	})
}

func (n *Node) start(t *testing.T, path string, voters []cluster.Member, setup func(*Node)) {
	dir, err := storage.OpenDir(path)
	check(t, err)
	log := slog.New(slog.DiscardHandler)
	dialer := rpc.Dialer{Link: peer.NewLink(nil, log), Self: func() peer.Identity { return peer.Identity{Cluster: "test", Node: n.Self.ID} }}
	dialer.Link.Connect = n.Network.Dialer(n.Self.PeerAddr)
	env := &replica.Env{
		NodeID: n.Self.ID, Addr: n.Self.PeerAddr, Dir: dir, Dialer: dialer, Clock: clock.System{Start: time.Now()}, Log: log, Raft: hclog.NewNullLogger(),
		LogKind: "bolt", HeartbeatTimeout: time.Second, ElectionTimeout: time.Second, SnapshotEntries: 1000, Activity: new(wait.Activity),
		Fatal: func(err error) { t.Error(err) }, Failure: func() error { return nil },
		Drained: func() bool { return false }, Crashed: func(string) bool { return false }, Heard: func(string) {},
	}
	check(t, env.Open())
	n.Replica = env.New(1, n.Machine, fsm.Hooks{Deliver: func(string, uint64, uint64, [][]byte) {}, Applied: func(bool) {}, Restored: func(entry.Windows) {}})
	n.Peers, n.Server = dialer.NewClient(), rpc.NewServer(func() string { return "test" }, func(f func()) { go f() })
	n.Server.HandleInline(rpc.Append, func(r rpc.Request, respond peer.Respond) { n.Transport.Receive(r.Body, respond) })
	if setup != nil {
		setup(n)
	}
	check(t, n.Open(storage.NodeFile{Voters: voters}, func(storage.State) error { return nil }))
	port, err := n.Network.Listen(n.Self.PeerAddr)
	check(t, err)
	listener := peer.NewListener(port, dialer.Link, func(conn net.Conn, p peer.Preamble) error {
		if p.Kind == peer.Raft {
			return n.Transport.Accept(conn)
		}
		go peer.ServeCalls(conn, p.From, n.Server.Serve)
		return nil
	})
	listener.Serve()
	n.Start()
	t.Cleanup(func() {
		dialer.Link.Close()
		env.Disconnect()
		check(t, errors.Join(n.Close(), listener.Close(), env.Close(), dir.Close()))
	})
}

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// Machine records its commands, and answers each with "re:" and the command. It has no snapshot state.
type Machine struct {
	Commands []string
	Deadline atomic.Int64 // cleared by an entry that reaches it
	Period   atomic.Int64 // if not 0, the next deadline is that much after such an entry
	Batched  atomic.Bool  // the deadline is not urgent

	ApplyTime atomic.Int64 // of each entry, in ns
}

// Apply implements fsm.Machine.
func (m *Machine) Apply(_ uint64, now int64, cmds [][]byte) (replies [][]byte) {
	time.Sleep(time.Duration(m.ApplyTime.Load()))
	if now >= m.Deadline.Load() {
		m.Deadline.Store(0)
		if period := m.Period.Load(); period != 0 {
			m.Deadline.Store(now + period)
		}
	}
	for _, cmd := range cmds {
		m.Commands, replies = append(m.Commands, string(cmd)), append(replies, append([]byte("re:"), cmd...))
	}
	return replies
}

// Freeze implements fsm.Machine.
func (m *Machine) Freeze() fsm.Frozen { return registry.Values{} }

// Restore implements fsm.Machine.
func (m *Machine) Restore(io.Reader) error { return nil }

// NextDeadline implements fsm.Machine.
func (m *Machine) NextDeadline() int64 { return m.Deadline.Load() }

// NextUrgentDeadline implements fsm.BatchingMachine.
func (m *Machine) NextUrgentDeadline() int64 {
	if m.Batched.Load() {
		return 0
	}
	return m.NextDeadline()
}
