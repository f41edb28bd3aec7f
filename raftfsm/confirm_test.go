package raftfsm

import (
	"io"
	"net"
	"testing"
	"time"

	"coordd/raftfsm/peer"
)

// A round asks no more voters than it needs. When one of these takes the question
// and says nothing, the others are asked in the same round.
func TestOthersAreAskedWhenOneIsSilent(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	silent := nodes[(leaderOf(t, nodes, 1)+1)%len(nodes)]
	silent.stop()
	ln, err := net.Listen("tcp", silent.cfg.PeerAddr) // its backlog takes connections
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	eventually(t, "a round finds a majority beside a silent voter", func() bool {
		at := leading(nodes, 1)
		if at < 0 {
			return false
		}
		c := newConfirmer(nodes[at].Node)
		for _, n := range nodes {
			if n != silent {
				c.silent[memberAddressee(n.self())] = 1 // so that the silent one is asked first
			}
		}
		var err error
		c.round([]confirmWait{{nodes[at].Group(1), func(_ readMark, e error) { err = e }}})
		return err == nil
	})
}

// Of several groups in one round each counts its own voters alone: another node knows
// of no newer leader.
func TestOnlyVotersConfirm(t *testing.T) {
	a, b, c := peer.Addressee{Node: "a"}, peer.Addressee{Node: "b"}, peer.Addressee{Node: "c"}
	one := &claim{mark: readMark{term: 3}, voters: []peer.Addressee{a, b}, need: 1}
	two := &claim{mark: readMark{term: 7}, voters: []peer.Addressee{b, c}, need: 1}
	terms := []byte{3, 0, 7, 0} // term and age, for each
	if count([]*claim{one, two}, termsAnswer{c, terms}) || one.need != 1 || two.need != 0 {
		t.Errorf("c has no vote in the first group: %d and %d are needed yet", one.need, two.need)
	}
	if !count([]*claim{one, two}, termsAnswer{b, terms}) {
		t.Error("b votes in both")
	}
}

// A leader whose connections to the others are led back to itself is no majority. What
// connections raft makes are refused there, so it leads on until it notices.
func TestALeaderDoesNotConfirmItself(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, 3, func(c *Config) { c.HeartbeatTimeout, c.ElectionTimeout = 5*time.Second, 5*time.Second })
	at := leaderOf(t, nodes, 1)
	for i, n := range nodes {
		if i != at {
			n.stop()
			lead(t, n.cfg.PeerAddr, nodes[at].cfg.PeerAddr)
		}
	}
	answer := make(chan error, 1)
	for range 20 { // the first questions may be lost with the old connections
		nodes[at].Group(1).confirm(0, func(_ readMark, err error) { answer <- err })
		if err := <-answer; err == nil {
			t.Fatal("a leader that is alone has its place confirmed")
		}
	}
}

// lead takes the connections to one address to another, until the test ends.
func lead(t *testing.T, from, to string) {
	t.Helper()
	ln, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() {
		for {
			in, err := ln.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			for _, way := range [][2]net.Conn{{in, out}, {out, in}} {
				go func() {
					_, _ = io.Copy(way[0], way[1])
					way[0].Close()
				}()
			}
		}
	}()
}
