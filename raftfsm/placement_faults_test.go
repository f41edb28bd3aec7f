package raftfsm

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
)

func TestRouteLeavesALeaderThatFallsSilent(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	var frozen, proxied atomic.Bool
	nodes := startCluster(t, 3, func(c *Config) {
		if proxied.Swap(true) {
			return
		}
		behindProxy(t, c, func(kind string) bool {
			if frozen.Load() && slices.Contains([]string{"group2-Forward", fmt.Sprint("verb", rpc.Status), fmt.Sprint("verb", rpc.GroupCall)}, kind) {
				<-t.Context().Done() // the connection stays open
			}
			return true
		})
	})
	outsider := nodes[2]
	placeOn(t, outsider, 2, nodes[:2]...)
	placeOn(t, outsider, MetaGroup, nodes[1])
	awaitHosts(t, nodes, MetaGroup, nodes[1])
	awaitHosts(t, nodes, 2, nodes[:2]...)
	appendVia(t, outsider, 2, "k")
	testwait.Until(t, "the first node leads, and its successor will not need its clock", func() bool {
		_, synced := nodes[1].host.get(2).replica.Clock.Micros()
		if nodes[1].host.get(2).Leads() {
			_ = nodes[1].host.get(2).leadership.Resign() // repeated until it works
		}
		leader, _ := outsider.Route(2).Leader()
		return synced && leader == nodes[0].ID()
	})
	frozen.Store(true)
	placeOn(t, nodes[0], 2, nodes[1])
	length := make(chan int)
	go func() { length <- appendVia(t, outsider, 2, "k") }()
	err := outsider.routes.ConfirmQuorum(patientContext(t), 2)
	if got := <-length; err != nil || got != 2 {
		t.Errorf("the second write was applied as number %d; call: %v", got, err)
	}
}

func TestVoterStaysWhileItsReplacementIsDown(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	placeOn(t, nodes[0], 2, nodes[:2]...)
	awaitHosts(t, nodes, 2, nodes[:2]...)
	nodes[2].Abort()
	leader := nodes[leaderOf(t, nodes[:2], 2)]
	placeOn(t, leader, 2, leader, nodes[2])
	g := leader.Group(2)
	if (&membership.Reconciler{View: leader.view, Replica: g.replica, Leadership: g.leadership}).Step(); len(g.replica.Voters()) != 2 {
		t.Errorf("the configuration is %+v", g.replica.Servers())
	}
}

func TestDrainAndSelfRepairWithPartialHosting(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 4, nil)
	outsider, lost := nodes[3], nodes[0].ID()
	placeOn(t, outsider, 1, nodes[:3]...)
	placeOn(t, outsider, MetaGroup, outsider, nodes[1])
	awaitHosts(t, nodes, 1, nodes[:3]...)
	appendVia(t, outsider, 1, "k")
	drainNode(t, outsider, lost)
	cfg := loseVolume(t, nodes[0])
	testwait.Until(t, "the non-voter is seen to be down", func() bool { return slices.Contains(outsider.SilentFor(monitor.DownAfter), lost) })
	nodes[0] = start(t, cfg)
	waitReady(t, nodes[0])
	if got := appendVia(t, nodes[0], 1, "k"); got != 2 {
		t.Errorf("the second write was applied as number %d", got)
	}
}

func TestOnlyReplicaHasAWitness(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 2, nil)
	placeOn(t, nodes[0], 1, nodes[0])
	awaitHosts(t, nodes, 1, nodes[0])
	_, again := goesOn(t, nodes[0])
	applied := again.Group(1).KnownIndex(again.ID())
	testwait.Until(t, "a node without the group knows how far it has come", func() bool { return nodes[1].monitor.Witness.Applied(again.ID())[1] >= applied })
}
