package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"coordd/internal/testwait"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/peer"
)

// gate is an address in front of a node's peer port that can be shut: then
// nothing reaches the node, though it reaches all others.
type gate struct {
	addr string

	mu    sync.Mutex // guards all below
	shut  bool
	conns []net.Conn
}

func newGate(t *testing.T, node string) *gate {
	t.Helper()
	g := &gate{addr: freeAddr(t)}
	ln, err := net.Listen("tcp", g.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close(); g.set(true) })
	go func() { // ends when the listener is closed
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go g.pass(conn, node) // ends with either side, or when the gate is shut
		}
	}()
	return g
}

func (g *gate) pass(conn net.Conn, node string) {
	defer conn.Close()
	to, err := net.Dial("tcp", node)
	if err != nil {
		return
	}
	g.mu.Lock()
	shut := g.shut
	g.conns = append(g.conns, conn, to)
	g.mu.Unlock()
	defer to.Close()
	if shut {
		return
	}
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, to)
	}()
	_, _ = io.Copy(to, conn)
}

func (g *gate) set(shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = shut
	if shut {
		for _, c := range g.conns {
			c.Close()
		}
		g.conns = nil
	}
}

// A node without a leader stands for election several times within quietFor. The
// others must not lose one another meanwhile, on a machine that has other work.
const (
	quietHeartbeat = time.Second
	quietFor       = 5 * quietHeartbeat
)

// requireSteady writes through a node for a while: its leader and term must
// stay as they are. Where the machine itself stood still meanwhile it looks again.
func requireSteady(t *testing.T, n *testNode, while string) {
	t.Helper()
	for range 5 {
		before := n.Group(1).Status()
		stood := standstill(func() {
			for i, end := 0, time.Now().Add(quietFor); time.Now().Before(end); i++ {
				propose(t, n, fmt.Sprintf("steady %d", i))
			}
		})
		after := n.Group(1).Status()
		if after.Term == before.Term && after.Leader == before.Leader {
			return
		}
		if stood < quietHeartbeat/4 {
			t.Errorf("%s term %d under %s became term %d under %s", while, before.Term, before.Leader, after.Term, after.Leader)
			return
		}
	}
	t.Errorf("%s the machine stood still again and again", while)
}

// standstill is the longest time for which this process was not let run during f.
func standstill(f func()) (longest time.Duration) {
	over := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		t := time.NewTicker(10 * time.Millisecond)
		defer t.Stop()
		for last := time.Now(); ; {
			select {
			case <-over:
				return
			case <-t.C:
			}
			now := time.Now()
			longest, last = max(longest, now.Sub(last)), now
		}
	})
	func() {
		defer close(over) // also when f ends the test
		f()
	}()
	watch.Wait()
	return longest
}

// TestANodeThatHearsNothingDoesNotDisturb: without pre-votes it would raise the
// term again and again, and depose the leader each time the others hear of it.
func TestANodeThatHearsNothingDoesNotDisturb(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	gates := map[string]*gate{}
	var mu sync.Mutex // guards gates
	nodes := startCluster(t, 3, func(c *Config) {
		g := newGate(t, c.PeerAddr)
		mu.Lock()
		gates[c.PeerAddr] = g
		mu.Unlock()
		c.PeerAdvertise = g.addr
		c.HeartbeatTimeout, c.ElectionTimeout = quietHeartbeat, quietHeartbeat
	})
	propose(t, nodes[0], "k before")
	at := leaderOf(t, nodes, 1)
	leader, deaf := nodes[at], nodes[(at+1)%3]
	door := gates[deaf.cfg.PeerAddr]
	door.set(true)
	testwait.Until(t, "the deaf node misses its leader", func() bool { return deaf.Group(1).Status().Leader == "" })
	requireSteady(t, leader, "while a node hears nothing,")
	term := leader.Group(1).Status().Term
	door.set(false)
	testwait.Until(t, "the node is back", func() bool { return deaf.Group(1).Status().Leader != "" })
	if s := deaf.Group(1).Status(); s.Term != term {
		t.Errorf("it came back in term %d, the others are in %d", s.Term, term)
	}
	requireSteady(t, leader, "after a node came back,")
	if got := read(t, deaf, "k"); !slices.Equal(got, []string{"before"}) {
		t.Errorf("it reads %v", got)
	}
}

// TestALeaderThatIsRemovedGoesQuietly: it hands on, is no voter any more, and
// does not disturb the others while it still runs.
func TestALeaderThatIsRemovedGoesQuietly(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) {
		c.HeartbeatTimeout, c.ElectionTimeout = quietHeartbeat, quietHeartbeat
	})
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	leader := leaderOf(t, nodes, 1)
	gone, left := nodes[leader], nodes[(leader+1)%3]
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := left.Remove(ctx, gone.ID()); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "two voters, one of which leads", func() bool {
		next := leading(nodes, 1)
		return next >= 0 && next != leader && len(nodes[next].Group(1).replica.Voters()) == 2 && len(nodes[next].Group(0).replica.Voters()) == 2
	})
	requireLeft(t, gone)
	requireSteady(t, left, "while a removed node runs,")
	if gone.Group(1).replica.ServingTerm() != 0 {
		t.Error("the removed node still serves as a leader")
	}
	if _, err := gone.Group(1).ReadIndex(shortly(t)); err == nil {
		t.Error("the removed node still answers linearizable reads")
	}
}

// TestANodeRemovedWhileAwayGoesQuietly: it comes back with a configuration in which it
// has a vote, and nobody has told it otherwise.
func TestANodeRemovedWhileAwayGoesQuietly(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) {
		c.HeartbeatTimeout, c.ElectionTimeout = quietHeartbeat, quietHeartbeat
	})
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	at := leaderOf(t, nodes, 1)
	away, left := (at+1)%3, nodes[at]
	cfg, id := nodes[away].cfg, nodes[away].ID()
	nodes[away].stop()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := left.Remove(ctx, id); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "two voters in both groups", func() bool {
		return len(left.Group(1).replica.Voters()) == 2 && len(left.Group(0).replica.Voters()) == 2
	})
	back := start(t, cfg)
	requireLeft(t, back)
	requireSteady(t, left, "while a node that was removed runs again,")
	if back.Group(1).replica.ServingTerm() != 0 {
		t.Error("the removed node serves as a leader")
	}
	if _, err := back.Group(1).ReadIndex(shortly(t)); err == nil {
		t.Error("the removed node answers linearizable reads")
	}
}

// TestWhatWasForwardedIsNotForwardedAgain: a node that does not lead ends the stream of one
// that thinks it does, rather than send on what comes.
func TestWhatWasForwardedIsNotForwardedAgain(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	lead := leaderOf(t, nodes, 1)
	from, to := nodes[(lead+1)%3], nodes[(lead+2)%3]
	conn, err := from.dialer.Dial(peer.Forward, 1, to.self, patience)
	switch {
	case err == nil:
		f := peer.NewFrames(conn)
		defer f.Close()
		s := entry.Section{Origin: from.ID(), Start: from.Start() + 1, First: 1, Cmds: oneCmd("k forwarded")}
		_ = f.Send(s.Append) // or the stream is over already
		if b, err := f.Receive(); err == nil {
			t.Errorf("a node that does not lead answers %q", b)
		}
	case !errors.Is(err, io.EOF): // else it was over before it had begun
		t.Fatal(err)
	}
	if got := read(t, nodes[lead], "k"); len(got) != 0 {
		t.Errorf("what it was sent was applied: %v", got)
	}
}

func shortly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// TestASameIDOnAnEmptyDiskIsRefused: a node that has kept its name and nothing
// else would vote as if it had promised nothing.
func TestASameIDOnAnEmptyDiskIsRefused(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k w")
	victim := nodes[2]
	victim.stop()
	for _, name := range []string{"stable", "group-0", "group-1"} {
		if err := os.RemoveAll(filepath.Join(victim.cfg.Dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	_, err := tryStart(t, victim.cfg)
	requireDamage(t, err, harm{says: "stable.db is damaged: it is missing"}, victim.cfg.Dir)
}
