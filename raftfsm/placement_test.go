package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/storage"
)

func patientContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// placeOn assigns a group, which may be new, to hosts.
func placeOn(t *testing.T, via *testNode, group uint32, hosts ...*testNode) {
	t.Helper()
	testwait.Until(t, "the placement is set", func() bool {
		old, next := via.Placement(), via.Placement()
		next.Groups, next.Replicas[group] = max(next.Groups, int(group)), nil
		for _, h := range hosts {
			next.Replicas[group] = append(next.Replicas[group], h.ID())
		}
		next.Leaders[group] = hosts[0].ID()
		ok, _ := via.SetPlacement(patientContext(t), old, next)
		return ok
	})
}

// awaitHosts waits until all nodes see hosts as a group's voters, and no other has its data.
func awaitHosts(t *testing.T, nodes []*testNode, group uint32, hosts ...*testNode) {
	t.Helper()
	for i, n := range nodes {
		testwait.Until(t, fmt.Sprintf("node %d follows the placement of group %d", i, group), func() bool {
			r, votes := n.Route(group), slices.Contains(hosts, n)
			hosted := votes || group == MetaGroup
			return r != nil && len(cluster.Voters(r.Servers())) == len(hosts) && cluster.HasVoter(r.Servers(), n.ID()) == votes &&
				(n.Group(group) != nil) == hosted && storage.Exists(n.dir.GroupPath(group)) == hosted
		})
	}
}

// appendVia appends to a list through a route and returns its new length, or 0 after an error.
func appendVia(t *testing.T, n *testNode, group uint32, key string) int {
	replies, err := n.Route(group).Propose(patientContext(t), [][]byte{[]byte(key + " x")})
	if err != nil {
		t.Error(err)
		return 0
	}
	length, _ := strconv.Atoi(string(replies[0]))
	return length
}

func TestSwapMetaComparesAndNotifies(t *testing.T) {
	var seen sync.Map
	n := startCluster(t, 1, func(c *Config) { c.OnMeta = func(name, value string) { seen.Store(name, value) } })[0]
	for _, step := range []struct{ old, value, want string }{{"", "a", "a"}, {"", "b", "a"}, {"a", "", ""}, {"", "c", "c"}} {
		swapped, err := n.SwapMeta(patientContext(t), "x/k", step.old, step.value)
		got, found := n.Meta("x/k")
		notified, _ := seen.Load("x/k")
		if err != nil || swapped != (step.value == step.want) || got != step.want || found != (got != "") || notified != got {
			t.Fatalf("%+v: swapped %v, value %q, notified %q, %v", step, swapped, got, notified, err)
		}
	}
	if err := n.Group(MetaGroup).Snapshot(); err != nil {
		t.Fatal(err)
	}
	n.stop()
	seen.Clear()
	n = start(t, n.cfg)
	if notified, _ := seen.Load("x/k"); notified != "c" || n.MetaList("x/")["k"] != "c" {
		t.Errorf("after a restore: notified %v, values %v", notified, n.MetaList(""))
	}
}

func TestInvalidPlacementIsRefused(t *testing.T) {
	n := startCluster(t, 1, nil)[0]
	for _, replicas := range []map[uint32][]string{{1: {}}, {1: {"unknown"}}, {1: {n.ID(), n.ID()}}, {2: {n.ID()}}} {
		if _, err := n.SetPlacement(patientContext(t), n.Placement(), Placement{Groups: 1, Replicas: replicas}); err == nil {
			t.Errorf("%v was accepted", replicas)
		}
	}
	if ok, err := n.SetPlacement(patientContext(t), Placement{Groups: 2}, Placement{Groups: 3}); ok || err != nil {
		t.Errorf("replacing an outdated placement: %v, %v", ok, err)
	}
}

func TestWritesApplyOnceWhileAGroupMovesAwayAndBack(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) { c.SnapshotEntries = 100 })
	placeOn(t, nodes[2], 2, nodes[0])
	awaitHosts(t, nodes, 2, nodes[0])
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for _, n := range nodes {
		writers.Go(func() {
			for want := 1; ctx.Err() == nil; want++ {
				if got := appendVia(t, n, 2, n.ID()); got != want {
					t.Errorf("write %d was applied as number %d", want, got)
					return
				}
				time.Sleep(10 * time.Millisecond) // or a sole voter outruns its learner on a busy machine
			}
		})
	}
	for _, host := range []*testNode{nodes[1], nodes[0]} {
		placeOn(t, nodes[2], 2, host)
		awaitHosts(t, nodes, 2, host)
	}
	if v := nodes[0].Group(2).FeatureVersion(); v != features.Latest {
		t.Errorf("the new group has feature version %d", v)
	}
}

func TestRouteFailsOverWithoutTheMetaGroup(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 4, func(c *Config) {
		c.GroupCalls = map[string]GroupCall{"refuse": func(_ context.Context, _ *Group, from string, body []byte) ([]byte, error) {
			return nil, errors.New(from + string(body))
		}}
	})
	outsider := nodes[3]
	placeOn(t, outsider, 2, nodes[:3]...)
	placeOn(t, outsider, MetaGroup, nodes[0])
	awaitHosts(t, nodes, 2, nodes[:3]...)
	awaitHosts(t, nodes, MetaGroup, nodes[0])
	testwait.Until(t, "the preferred node leads", func() bool { return leaderOf(t, nodes[:3], 2) == 0 })
	appendVia(t, outsider, 2, "k")
	nodes[0].Abort()
	if _, err := outsider.Route(2).Call(patientContext(t), "refuse", []byte("!")); err == nil || err.Error() != outsider.ID()+"!" {
		t.Errorf("Call: %v", err)
	}
	outsider.stop()
	if got := appendVia(t, start(t, outsider.cfg), 2, "k"); got != 2 {
		t.Errorf("the second write was applied as number %d", got)
	}
}

func TestRemovalHandsTheOnlyReplicaToANewcomer(t *testing.T) {
	t.Parallel()
	first := startCluster(t, 1, nil)[0]
	for group := range uint32(3) {
		placeOn(t, first, group, first)
	}
	appendVia(t, first, 2, "k")
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.BootstrapExpect, cfg.Join, cfg.Zone = 0, []string{first.cfg.PeerAddr}, "east"
	second := start(t, cfg)
	waitReady(t, second)
	if second.Groups() != 2 || second.InitialGroups() != 1 || len(second.dir.File().Replicas) > 0 || first.Zone(second.ID()) != "east" {
		t.Fatalf("the newcomer has %+v and zone %q", second.dir.File(), first.Zone(second.ID()))
	}
	testwait.Until(t, "the removal is complete", func() bool { return second.Remove(patientContext(t), first.ID()) == nil })
	requireLeft(t, first.Node)
	first.stop()
	if got := appendVia(t, second, 2, "k"); got != 2 {
		t.Errorf("the second write was applied as number %d", got)
	}
}
