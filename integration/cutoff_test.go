//go:build linux

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/network"

	"github.com/redis/go-redis/v9"
)

// cutOff severs the links between n and the other nodes. Clients still reach it.
func cutOff(c *cluster.Cluster, between *network.Network, n *cluster.Node) {
	at := slices.Index(c.Nodes, n)
	between.Impose(func(from, to int) network.Effect { return network.Effect{Cut: from == at || to == at, Sever: true} })
}

// discoverers returns a Cluster and a Sentinel client that learn the topology from n. They
// have no timeout or retry that would send them elsewhere by chance.
func discoverers(t *testing.T, n *cluster.Node) map[string]redis.Cmdable {
	slots := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{n.Addr}, ReadTimeout: time.Minute, ClusterStateReloadInterval: time.Hour})
	sentinel := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: masterName, SentinelAddrs: []string{n.Addr}, ReadTimeout: time.Minute, MaxRetries: -1})
	t.Cleanup(func() {
		slots.Close()
		sentinel.Close()
	})
	return map[string]redis.Cmdable{"Cluster": slots, "Sentinel": sentinel}
}

const spreadKeys = 16 // enough to reach every group

func writeSpread(t *testing.T, db redis.Cmdable) error {
	for i := range spreadKeys {
		if err := db.Set(t.Context(), fmt.Sprint("key", i), i, 0).Err(); err != nil {
			return err
		}
	}
	return nil
}

func awaitClusterInfo(t *testing.T, n *cluster.Node, want string) {
	t.Helper()
	cluster.Poll(t, cluster.LeaderWithin, n.Name+" to report "+want, func() error {
		reply, err := cluster.Do(n.Addr, "CLUSTER", "INFO")
		if err == nil && !strings.Contains(reply.Str, want) {
			err = fmt.Errorf("%q", reply.Str)
		}
		return err
	})
}

// awaitAddressBook waits until n has saved the address of every node.
func awaitAddressBook(t *testing.T, c *cluster.Cluster, n *cluster.Node) {
	t.Helper()
	cluster.Poll(t, cluster.LeaderWithin, n.Name+" to know all nodes", func() error {
		text, err := os.ReadFile(filepath.Join(n.Dir, "members.json"))
		if err == nil && slices.ContainsFunc(c.Nodes, func(other *cluster.Node) bool { return !strings.Contains(string(text), other.Addr) }) {
			err = fmt.Errorf("%s", text)
		}
		return err
	})
}

func TestCutOffNodeSendsNewClientsToTheMajority(t *testing.T) {
	slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		nodes            int
		args             []string
		leader, restarts bool
	}{
		"Follower":  {nodes: 3},
		"Leader":    {nodes: 3, leader: true},
		"Restarted": {nodes: 3, restarts: true},
		"Groups":    {nodes: 3, leader: true, args: []string{"--groups", "3"}},
		"Placement": {nodes: 5, leader: true, args: []string{"--groups", "3", "--replicas", "3"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, between := startNodesBetween(t, test.nodes, test.args...)
			if test.nodes > 3 {
				c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: test.nodes, Replicas: 3})
			}
			lone := c.Leader(t)
			if !test.leader {
				lone = c.Others(lone)[0]
			}
			awaitAddressBook(t, c, lone)
			cutOff(c, between, lone)
			if test.restarts {
				lone.Kill(t)
				lone.Start(t)
			}
			awaitClusterInfo(t, lone, "cluster_slots_ok:0\r\ncluster_slots_pfail:16384")

			for mode, db := range discoverers(t, lone) {
				if err := writeSpread(t, db); err != nil {
					t.Errorf("%s client: %v", mode, err)
				}
			}
			role := lone.Do(t, "ROLE").Elems
			if role[0].Str != "slave" || role[2].Int == 0 || role[3].Str != "connect" {
				t.Errorf("ROLE is %v, want a replica that is connecting to another node", role)
			}
		})
	}
}

// A cluster port covers only the groups that its node leads, so a stand-in must not be shown with one.
func TestCutOffNodeNamesAPortThatCoversAllKeys(t *testing.T) {
	slow(t)
	t.Parallel()
	c, between := startNodesBetween(t, 3, "--groups", "3")
	for _, n := range c.Nodes {
		n.Args = append(n.Args, "--cluster-port", fmt.Sprint(cluster.FreePorts(t, 1)))
		n.Restart(t)
	}
	lone := c.Nodes[2]
	awaitAddressBook(t, c, lone)
	cutOff(c, between, lone)
	awaitClusterInfo(t, lone, "cluster_slots_pfail:16384")
	for _, row := range lone.Do(t, "CLUSTER", "SLOTS").Elems {
		addr := fmt.Sprint(row.Elems[2].Elems[0].Str, ":", row.Elems[2].Elems[1].Int)
		if addr != c.Nodes[0].Addr && addr != c.Nodes[1].Addr {
			t.Errorf("slot %d is at %s, which is not the ordinary port of another node", row.Elems[0].Int, addr)
		}
	}
}

func TestClientsLeaveALeaderThatIsCutOff(t *testing.T) {
	slow(t)
	t.Parallel()
	for mode, redirect := range map[string]string{"Cluster": "yes", "Sentinel": "no"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c, between := startBetween(t, "--redirect", redirect, "--request-timeout", "2s")
			leader := c.Leader(t)
			db := discoverers(t, leader)[mode]
			if err := writeSpread(t, db); err != nil {
				t.Fatal(err)
			}
			cutOff(c, between, leader)
			cluster.Poll(t, cluster.LeaderWithin, "the client to write again", func() error { return writeSpread(t, db) })
		})
	}
}

func TestClientsConnectWithoutALeader(t *testing.T) {
	slow(t)
	t.Parallel()
	c, between := startBetween(t)
	lift := between.Impose(func(_, _ int) network.Effect { return network.Effect{Cut: true} })
	var clients []redis.Cmdable
	for _, n := range c.Nodes {
		awaitClusterInfo(t, n, "cluster_state:fail")
		for mode, db := range discoverers(t, n) {
			if err := db.Ping(t.Context()).Err(); err != nil {
				t.Fatalf("%s client of %s: %v", mode, n.Name, err)
			}
			clients = append(clients, db)
		}
	}
	lift()
	for _, db := range clients {
		cluster.Poll(t, cluster.LeaderWithin, "the client to write", func() error { return writeSpread(t, db) })
	}
}
