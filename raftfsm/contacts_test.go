package raftfsm

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/peer"
)

// What a node says is a sign of life before it is asked again: what its clients wait
// for would be forgotten otherwise, and they would lose their places to others. The
// node here is one that nobody but the test asks.
func TestSignsOfLife(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	leader := nodes[leaderOf(t, nodes, 1)]
	unknown := startUnknown(t, freeAddr(t), leader.Cluster())
	id := unknown.ID()
	for what, say := range map[string]func(*Group){
		"it forwards something": func(g *Group) {
			here, there := net.Pipe()
			go g.serveForward(there, id) // ends with the pipe
			forwards := peer.NewFrames(here)
			defer forwards.Close()
			s := section{origin: id, start: 1, acked: 1, first: 1, cmds: [][]byte{[]byte("k word")}}
			if err := forwards.Send(s.append); err != nil {
				t.Fatal(err)
			}
			eventually(t, "it is heard", func() bool { return leader.Silent(id) < time.Minute })
		},
		"it answers a heartbeat": func(g *Group) {
			heartbeat := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: g.raft.CurrentTerm()}
			if err := g.trans.AppendEntries(raft.ServerID(id), raft.ServerAddress(unknown.cfg.PeerAddr), heartbeat, &raft.AppendEntriesResponse{}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		leader.contacts.asked(id)
		leader.contacts.mu.Lock()
		known := leader.contacts.with[id]
		known.silent = time.Hour
		leader.contacts.with[id] = known
		leader.contacts.mu.Unlock()
		if !slices.Contains(leader.SilentFor(time.Minute), id) {
			t.Fatal("it was not silent")
		}
		say(leader.Group(1))
		if slices.Contains(leader.SilentFor(time.Minute), id) {
			t.Errorf("%s, and counts as silent", what)
		}
	}
}

// A leader that was paused has heard of nobody for as long. When it goes on it must
// not have the others' clients forgotten, not even by the next leader.
func TestAPauseIsNoSilenceOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{}
		ask := func(times int) {
			for range times {
				time.Sleep(agreeInterval)
				n.contacts.asked("other")
			}
		}
		ask(1)
		n.contacts.heard("other")
		ask(1)
		time.Sleep(4 * agreeInterval)
		if silent := n.SilentFor(3 * agreeInterval); silent != nil {
			t.Errorf("%v are silent after a pause", silent)
		}
		ask(2)
		if silent := n.SilentFor(3 * agreeInterval); len(silent) != 1 || n.Silent("other") > 4*agreeInterval {
			t.Errorf("silent are %v, other for %v", silent, n.Silent("other"))
		}
		n.contacts.heard("other")
		if silent := n.SilentFor(1); silent != nil {
			t.Errorf("%v are silent after an answer", silent)
		}
	})
}
