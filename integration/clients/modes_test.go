package clients

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const (
	clientsWithin = time.Minute
	clientKeys    = 200 // written by each client, enough to reach every group
)

// eachGrouping runs a test on three nodes with one group of keys, and with six.
func eachGrouping(t *testing.T, test func(t *testing.T, c *cluster.Cluster, groups int)) {
	for _, groups := range []int{1, rig.ManyGroups} {
		t.Run(fmt.Sprint(groups, " groups"), func(t *testing.T) { test(t, rig.StartGroups(t, 3, groups), groups) })
	}
}

// goClient is what the kinds of client of go-redis share.
type goClient interface {
	redis.UniversalClient
}

// requireWritesSeen writes through one client and reads every value at once
// through another.
func requireWritesSeen(t *testing.T, writer, reader goClient) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), clientsWithin)
	defer cancel()
	for i := range clientKeys {
		key, value := fmt.Sprintf("%s:%d", t.Name(), i), fmt.Sprint(i)
		if err := writer.Set(ctx, key, value, 0).Err(); err != nil {
			t.Fatalf("SET %d: %v", i, err)
		}
		if got, err := reader.Get(ctx, key).Result(); err != nil || got != value {
			t.Fatalf("read %d after its write: %q, %v", i, got, err)
		}
	}
	pipe := writer.Pipeline()
	sums := make([]*redis.IntCmd, clientKeys)
	for i := range sums {
		sums[i] = pipe.Incr(ctx, fmt.Sprintf("%s:%d", t.Name(), i))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	for i, sum := range sums {
		if sum.Val() != int64(i)+1 {
			t.Fatalf("INCR %d in a pipeline: %d", i, sum.Val())
		}
	}
}

func TestGoRedis(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, _ int) {
		all := rig.Addrs(c)
		plain := redis.NewClient(&redis.Options{Addr: all[0]})
		defer plain.Close()
		t.Run("plain", func(t *testing.T) {
			other := redis.NewClient(&redis.Options{Addr: all[1], Protocol: 2})
			defer other.Close()
			requireWritesSeen(t, plain, other)
		})
		t.Run("failover", func(t *testing.T) {
			master := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: rig.MasterName, SentinelAddrs: all})
			defer master.Close()
			replica := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: rig.MasterName, SentinelAddrs: all, ReplicaOnly: true})
			defer replica.Close()
			requireWritesSeen(t, master, replica)
			requireRole(t, master, "master")
			requireRole(t, replica, "slave")
		})
		t.Run("cluster", func(t *testing.T) {
			client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: all[:1]})
			defer client.Close()
			requireWritesSeen(t, client, client)
			requireWritesSeen(t, client, plain)
			requireShards(t, client)
		})
		c.RequireEqual(t, 1)
	})
}

// requireShards checks that CLUSTER SHARDS holds every slot and every node once.
func requireShards(t *testing.T, client *redis.ClusterClient) {
	t.Helper()
	nodes, slots := map[string]bool{}, int64(0)
	for _, shard := range client.ClusterShards(t.Context()).Val() {
		for _, r := range shard.Slots {
			slots += r.End - r.Start + 1
		}
		for _, n := range shard.Nodes {
			if nodes[n.ID] || n.Health != "online" {
				t.Errorf("node %s is %s, or was seen before", n.ID, n.Health)
			}
			nodes[n.ID] = true
		}
	}
	if len(nodes) != 3 || slots != 16384 {
		t.Errorf("the shards have %d nodes and %d slots", len(nodes), slots)
	}
}

func requireRole(t *testing.T, client goClient, want string) {
	t.Helper()
	role, err := client.Do(t.Context(), "ROLE").Slice()
	if err != nil || len(role) == 0 || role[0] != want {
		t.Errorf("ROLE through a client for a %s: %v, %v", want, role, err)
	}
}

// When the master is killed, go-redis finds the next one and every value that it
// was told is there. Its cluster client looks for new slots only so often, if
// nobody redirects it.
func TestGoRedisLosesTheMaster(t *testing.T) {
	t.Parallel()
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, _ int) {
		all := rig.Addrs(c)
		clients := map[string]goClient{
			"failover": redis.NewFailoverClient(&redis.FailoverOptions{MasterName: rig.MasterName, SentinelAddrs: all}),
			"cluster":  redis.NewClusterClient(&redis.ClusterOptions{Addrs: all, ClusterStateReloadInterval: time.Second}),
		}
		for _, client := range clients {
			defer client.Close()
			if err := client.Set(t.Context(), "before", "kept", 0).Err(); err != nil {
				t.Fatal(err)
			}
		}
		leader := c.Leader(t)
		leader.Kill(t)
		for name, client := range clients {
			cluster.Poll(t, cluster.LeaderWithin, name+" to write again", func() error {
				return client.Set(t.Context(), "after:"+name, "v", 0).Err()
			})
			cluster.Poll(t, cluster.LeaderWithin, name+" to read again", func() error {
				got, err := client.Get(t.Context(), "before").Result()
				if err == nil && got != "kept" {
					t.Fatalf("%s: the value from before is %q", name, got)
				}
				return err
			})
		}
		leader.Start(t)
		leader.WaitReady(t)
		c.RequireEqual(t, 1)
	})
}

// requirePython returns the path of Debian's Python, which must have its redis package.
func requirePython(t *testing.T) string {
	t.Helper()
	python := cluster.Require(t, "/usr/bin/python3", "python3-redis")
	if _, diag, code, err := cluster.Run(cluster.Spec{Path: python, Args: []string{"-c", "import redis"}}, "", clientsWithin); err != nil || code != 0 {
		t.Fatalf("run make test-deps, or install the package python3-redis: %v %s", err, diag)
	}
	return python
}

// With --redirect a node sends clients to the leader of their keys, under the
// name that the leader announces.
func TestRedirect(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3", "--redirect", "yes"}})
	for _, n := range c.Nodes {
		_, port, _ := net.SplitHostPort(n.Addr)
		n.Args = append(n.Args, "--advertise", "localhost:"+port)
	}
	c.StartAll(t)
	rig.WaitMasters(t, c, 3)
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: rig.Addrs(c), MaxRedirects: 8})
	t.Cleanup(func() { client.Close() })
	requireWritesSeen(t, client, client)

	var moved int
	for i := range 20 {
		key := fmt.Sprint("key:", i)
		reply, err := cluster.Do(c.Nodes[0].Addr, "SET", key, "v")
		switch {
		case err != nil:
			t.Fatal(err)
		case reply.IsError() && strings.HasPrefix(reply.Str, "MOVED "):
			moved++
			slot, to, _ := strings.Cut(strings.TrimPrefix(reply.Str, "MOVED "), " ")
			if !strings.HasPrefix(to, "localhost:") {
				t.Errorf("%s: sent to %s", key, to)
			}
			if reply, err := cluster.Do(to, "SET", key, "v"); err != nil || reply.Str != "OK" {
				t.Errorf("%s, slot %s: %s answered %q, %v", key, slot, to, reply.Str, err)
			}
		case reply.Str != "OK":
			t.Errorf("SET %s: %q", key, reply.Str)
		}
	}
	if moved == 0 || moved == 20 {
		t.Errorf("%d of 20 keys were moved", moved)
	}
	if got := rig.Tool(t, c.Nodes[0], rig.ToolWithin, "SET k v\nGET k\nSET key:1 w\nGET key:1\n", "redis-cli", "-c"); strings.Count(got, "OK") != 2 {
		t.Errorf("redis-cli -c printed %q", got)
	}
	// It refuses a cluster with a single master.
	out := rig.Tool(t, c.Nodes[0], rig.ToolWithin, "", "redis-benchmark", "--cluster", "--csv", "-t", "set,get,incr,lpush", "-n", "5000", "-r", "1000")
	rig.RequireNoComplaint(t, out)
	if rows := strings.Count(out, "\n\""); rows < 4 {
		t.Errorf("redis-benchmark --cluster printed\n%s", out)
	}
}

// The tools of Redis Cluster take coordd for one.
func TestClusterTools(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	eachGrouping(t, func(t *testing.T, c *cluster.Cluster, _ int) {
		n := c.Others(c.Leader(t))[0]
		if got := rig.Tool(t, n, rig.ToolWithin, "SET k v\nGET k\n", "redis-cli", "-c"); got != "OK\nv\n" {
			t.Errorf("redis-cli -c printed %q", got)
		}
		for _, words := range []string{"check", "info"} {
			out := rig.Tool(t, n, rig.ToolWithin, "", "redis-cli", "--cluster", words, n.Addr)
			rig.RequireNoComplaint(t, out)
			if words == "check" && !strings.Contains(out, "All nodes agree about slots configuration") || !strings.Contains(out, "[OK]") {
				t.Errorf("redis-cli --cluster %s printed\n%s", words, out)
			}
		}
		if out := rig.Tool(t, n, rig.ToolWithin, "", "redis-cli", "--cluster", "call", n.Addr, "ECHO", "x"); strings.Count(out, ": x\n") != 3 {
			t.Errorf("redis-cli --cluster call printed\n%s", out)
		}
	})
}
