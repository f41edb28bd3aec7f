package server_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/servertest"
)

// placedCluster is an in-process cluster for tests of placement and resharding. Nodes are
// indexes into Nodes, and groups are Raft group IDs.
type placedCluster struct {
	*servertest.Cluster
	t *testing.T
}

// startPlaced starts a cluster whose group i+1 is on the nodes hosts[i], or on all if that is nil.
func startPlaced(t *testing.T, nodes int, hosts [][]int, opts ...servertest.Option) *placedCluster {
	t.Helper()
	short.Skip(t)
	defaults := []servertest.Option{
		servertest.WithSetting("groups", strconv.Itoa(len(hosts))), servertest.WithSetting("request-timeout", "30s"),
	}
	c := &placedCluster{servertest.StartCluster(t, nodes, append(defaults, opts...)...), t}
	testwait.Until(t, "feature version 2", func() bool { return c.raft(0).FeatureVersion() >= features.V2 })
	for _, n := range c.Nodes {
		awaitMigration(t, n.Server())
	}
	for _, step := range []func(int, []int){c.assign, c.awaitHosts} {
		for i, on := range hosts {
			if on != nil {
				step(i+1, on)
			}
		}
	}
	return c
}

func (c *placedCluster) raft(node int) *raftfsm.Node { return c.Nodes[node].Server().Node().Raft() }

// running returns the nodes that have not stopped.
func (c *placedCluster) running() (nodes []int) {
	for i, n := range c.Nodes {
		select {
		case <-n.Server().Done():
		default:
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// client connects to a node. It never retries, so every error shows.
func (c *placedCluster) client(node int) *redis.Client {
	db := redis.NewClient(&redis.Options{Addr: c.Nodes[node].Addr(), MaxRetries: -1, ReadTimeout: time.Minute})
	c.t.Cleanup(func() { _ = db.Close() })
	return db
}

// place moves a group to nodes and waits. The rebalancer undoes that once replicas is set
// or the cluster has been resharded.
func (c *placedCluster) place(group int, nodes ...int) {
	c.t.Helper()
	c.assign(group, nodes)
	c.awaitHosts(group, nodes)
}

func (c *placedCluster) assign(group int, nodes []int) {
	c.t.Helper()
	var ids []string
	for _, node := range nodes {
		ids = append(ids, c.Nodes[node].Server().ID())
	}
	testwait.Until(c.t, "the placement to be accepted", func() bool {
		raft := c.raft(c.running()[0])
		old, next := raft.Placement(), raft.Placement()
		next.Groups, next.Replicas[uint32(group)] = max(next.Groups, group), ids
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		defer cancel()
		swapped, _ := raft.SetPlacement(ctx, old, next)
		return swapped
	})
}

func (c *placedCluster) awaitHosts(group int, nodes []int) {
	c.t.Helper()
	testwait.Until(c.t, fmt.Sprint("group ", group, " to be on nodes ", nodes), func() bool {
		misplaced := func(node int) bool {
			// A node without a replica learns the configuration from the leader, up to a poll later.
			outdated := len(c.raft(node).Route(uint32(group)).Servers()) != len(nodes)
			return outdated || c.hosts(node, group) != slices.Contains(nodes, node)
		}
		return !slices.ContainsFunc(c.running(), misplaced)
	})
}

func (c *placedCluster) hosts(node, group int) bool {
	return c.Nodes[node].Server().Node().Shards().Group(group-1).Engine() != nil
}

// find waits for a running node that matches.
func (c *placedCluster) find(what string, match func(node int) bool) (found int) {
	c.t.Helper()
	testwait.Until(c.t, what, func() bool {
		return slices.ContainsFunc(c.running(), func(node int) bool { found = node; return match(node) })
	})
	return found
}

func (c *placedCluster) leaderOf(group int) int {
	c.t.Helper()
	return c.find("a leader", func(node int) bool { g := c.raft(node).Group(uint32(group)); return g != nil && g.Leads() })
}

// nonHost returns a node without a replica of a key's group.
func (c *placedCluster) nonHost(key string) int {
	c.t.Helper()
	return c.find("a node without "+key, func(node int) bool { return !c.hosts(node, c.groupOf(key)) })
}

func (c *placedCluster) ring(node int) ring.Ring {
	return c.Nodes[node].Server().Node().Shards().Map().Ring
}

func (c *placedCluster) groupOf(key string) int {
	return c.ring(c.running()[0]).Owner(ring.SlotOf(key))
}

// keyIn returns name with a hash tag that belongs to a group in a ring of so many groups.
func keyIn(group, groups int, name string) string {
	for r, i := ring.New(groups), 0; ; i++ {
		if key := fmt.Sprint("{", i, "}", name); r.Owner(ring.SlotOf(key)) == group {
			return key
		}
	}
}

// reshard changes the number of groups and waits until every running node has the final map.
func (c *placedCluster) reshard(groups int) {
	c.t.Helper()
	db := c.client(c.running()[0])
	testwait.Until(c.t, "the previous reshard to finish", func() bool {
		return db.Do(c.t.Context(), "CLUSTER", "RESHARD", "START", groups).Err() == nil
	})
	want := ring.New(groups).Ranges()
	for _, node := range c.running() {
		testwait.Until(c.t, "the slots to move", func() bool { return slices.Equal(c.ring(node).Ranges(), want) })
	}
}
