package raftfsm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
)

// A transfer may be asked of any node, and the old leader knows it has happened
// when it is told so.
func TestTransferFromAnyNode(t *testing.T) {
	short.Keep(t)
	nodes := startCluster(t, 3, nil)
	ctx := patientContext(t)
	for _, ahead := range []int{0, 1} { // asked of the leader itself, then of another
		var old int
		testwait.Until(t, "it is done", func() bool { // as soon as another one has caught up
			old = leaderOf(t, nodes, 1)
			propose(t, nodes[old], "k w")
			return nodes[(old+ahead)%3].Transfer(ctx, 1) == nil
		})
		testwait.Until(t, "another node leads", func() bool {
			now := leading(nodes, 1)
			return now >= 0 && now != old
		})
	}
}

func TestTransferNeedsASuccessor(t *testing.T) {
	ctx := patientContext(t)
	alone := startCluster(t, 1, nil)[0]
	if err := alone.Transfer(ctx, 1); err == nil {
		t.Error("a node alone handed its leadership over")
	}
	if err := alone.Transfer(ctx, 9); err == nil {
		t.Error("there is no group 9")
	}
}

func TestRemoveIsForGoodAndTwiceIsNoError(t *testing.T) {
	short.Keep(t)
	nodes := startCluster(t, 3, nil)
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	ctx := patientContext(t)
	if err := nodes[0].Remove(ctx, "nobody"); !errors.Is(err, ErrUnknownNode) {
		t.Errorf("removing nobody: %v", err)
	}
	gone := nodes[2].ID()
	nodes[2].stop()
	for _, n := range nodes[:2] {
		if err := n.Remove(ctx, gone); err != nil {
			t.Fatal(err)
		}
	}
	testwait.Until(t, "two voters are left", func() bool {
		return len(nodes[0].Group(1).replica.Voters()) == 2 && len(nodes[1].Members()) == 2
	})
}

func TestASilentNodeIsNoticed(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k w")
	a, b := nodes[1].ID(), nodes[2].ID()
	testwait.Until(t, "both have answered", func() bool {
		x, y := nodes[0].Silent(a), nodes[0].Silent(b)
		return 0 < x && x < time.Second && 0 < y && y < time.Second
	})
	if nodes[0].Silent(nodes[0].ID()) != 0 || nodes[0].Silent("nobody") != 0 {
		t.Error("a node is silent towards itself, or nobody is known")
	}
	nodes[2].stop()
	testwait.Until(t, "one has gone silent, and no other", func() bool {
		return slices.Equal(nodes[0].SilentFor(3*monitor.SurveyInterval), []string{b}) && nodes[0].Silent(b) >= 3*monitor.SurveyInterval
	})
}

// A founder that was lost before it registered is a voter all the same: its address
// is taken, and it can be removed.
func TestAFounderThatNeverRegistered(t *testing.T) {
	short.Skip(t)
	nodes := startCluster(t, 3, nil)
	leader := leaderOf(t, nodes, MetaGroup)
	n, lost := nodes[leader], nodes[(leader+1)%3]
	id, addr := lost.ID(), lost.cfg.PeerAddr
	testwait.Until(t, "it is registered", func() bool { return len(n.Members()) == 3 })
	lost.stop()
	ctx := patientContext(t)
	setRegistry(t, n, "node/"+id, nil)
	testwait.Until(t, "it is not registered", func() bool { return len(n.Members()) == 2 }) // n may have lost its leadership
	if err := askToJoin(n, Member{ID: "newcomer", PeerAddr: addr}, false); err == nil || !strings.Contains(err.Error(), id) {
		t.Errorf("its address is free: %v", err)
	}
	if err := n.Remove(ctx, id); err != nil {
		t.Errorf("it cannot be removed: %v", err)
	}
	testwait.Until(t, "its address is free", func() bool {
		return askToJoin(n, Member{ID: "newcomer", PeerAddr: addr}, false) == nil
	})
}

// A node may register itself once more while it is removed. The removal counts.
func TestWhoRegistersWhileItIsRemovedIsGone(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir(), freeAddr(t)))
	waitReady(t, n)
	setRegistry(t, n, "gone/late", "removed")
	setRegistry(t, n, "node/late", `{"id":"late","peer":"127.0.0.1:1"}`)
	testwait.Until(t, "the node itself is the only member", func() bool {
		members := n.Members()
		return len(members) == 1 && members[0].ID == n.ID()
	})
}

// A node that comes back at another address knows no leader, and the leader looks for it
// at the old one: the others are told by it.
func TestANodeComesBackAtAnotherAddress(t *testing.T) {
	short.Skip(t)
	nodes := startCluster(t, 3, nil)
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	at := leaderOf(t, nodes, 1)
	left, cfg := nodes[at], nodes[(at+1)%3].cfg
	nodes[(at+1)%3].stop()
	cfg.PeerAddr = freeAddr(t)
	cfg.PeerAdvertise = cfg.PeerAddr
	back := start(t, cfg)
	propose(t, left, "k w")
	if got := read(t, back, "k"); len(got) != 1 {
		t.Errorf("it reads %q", got)
	}
}

// When a majority comes back at other addresses, there is no leader to write them down, and
// none can be elected before the nodes have found one another. When all do, they need to be
// told where to look.
func TestAMajorityMoves(t *testing.T) {
	for moved := 2; moved <= 3; moved++ {
		t.Run(fmt.Sprint(moved), func(t *testing.T) {
			t.Parallel()
			nodes := startCluster(t, 3, nil)
			propose(t, nodes[0], "k w")
			at := leaderOf(t, nodes, 1)
			nodes[at], nodes[2] = nodes[2], nodes[at]
			var addrs []string
			for i, n := range nodes {
				if i == 2 { // the last one has more in its log, so that only it can be elected
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					_, err := n.Group(1).Propose(ctx, [][]byte{[]byte("other w")})
					cancel()
					if err == nil {
						t.Fatal("one of three has committed an entry")
					}
				}
				n.stop()
				addrs = append(addrs, freeAddr(t))
			}
			for i, n := range nodes {
				n.cfg.Join = nil
				if moved == 3 {
					n.cfg.Join = addrs
				}
				if i < moved {
					n.cfg.PeerAddr, n.cfg.PeerAdvertise = addrs[i], addrs[i]
				}
				nodes[i] = start(t, n.cfg)
			}
			for i, n := range nodes {
				if got := read(t, n, "k"); len(got) != 1 {
					t.Errorf("node %d reads %q", i, got)
				}
			}
			testwait.Until(t, "the registry has all addresses", func() bool {
				return !slices.ContainsFunc(nodes, func(n *testNode) bool { return !slices.Contains(nodes[0].Members(), n.self) })
			})
		})
	}
}

// Two nodes that come back at each other's addresses, or on each other's folders, are found.
func TestTwoNodesChangePlaces(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	propose(t, nodes[0], "k w")
	one, other := nodes[1].cfg, nodes[2].cfg
	nodes[1].stop()
	nodes[2].stop()
	one.Dir, other.Dir = other.Dir, one.Dir
	for _, n := range []*testNode{start(t, one), start(t, other)} {
		propose(t, n, "k w")
		testwait.Until(t, "it has both addresses right", func() bool {
			for _, s := range n.Group(1).replica.Raft.GetConfiguration().Configuration().Servers {
				if !slices.ContainsFunc(n.Members(), func(m Member) bool { return m.ID == string(s.ID) && m.PeerAddr == string(s.Address) }) {
					return false
				}
			}
			return true
		})
	}
}

// Who belongs to a cluster does not join another one, though its old members may have
// left their addresses to that.
func TestAMemberDoesNotJoinAnotherCluster(t *testing.T) {
	one, other := startCluster(t, 1, nil)[0], startCluster(t, 1, nil)[0]
	body, err := json.Marshal(one.self)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := one.peers.Call(Member{PeerAddr: other.cfg.PeerAddr}, rpc.Join, body, patience); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Errorf("it was answered with %v", err)
	}
}
