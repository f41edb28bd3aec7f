package raftfsm

import (
	"io"
	"net"
	"testing"
	"time"
)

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
	if _, err := nodes[at].Group(1).ReadIndex(shortly(t)); err == nil { // it asks again every 10 ms
		t.Fatal("a leader that is alone has confirmed a read")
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
