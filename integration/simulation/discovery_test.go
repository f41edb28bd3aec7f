package simulation

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// discoveryTime is enough for every node to notice that another has come or gone.
const discoveryTime = 6 * time.Second

// awaitDiscovery waits until every node knows the others, and three voters as Sentinels.
func awaitDiscovery(t *testing.T, c *sim.Cluster) {
	t.Helper()
	time.Sleep(discoveryTime)
	for _, n := range c.Nodes {
		expect(t, n, "SENTINEL CKQUORUM mymaster", "OK 3 ...")
	}
}

// noHandshake keeps go-redis from holding a mutex while it waits for a reply, which can stop simulated time.
func noHandshake() *maintnotifications.Config {
	return &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
}

// discoverers returns a Cluster and a Sentinel client that learn the topology from n. They
// have no timeout or retry that would send them elsewhere by chance.
func discoverers(t *testing.T, c *sim.Cluster, n *cluster.Node) map[string]redis.Cmdable {
	slots := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{n.Addr}, Dialer: c.DialContext, ReadTimeout: time.Minute, ClusterStateReloadInterval: time.Hour,
		MaintNotificationsConfig: noHandshake(),
	})
	sentinel := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: []string{n.Addr}, Dialer: c.DialContext, ReadTimeout: time.Minute, MaxRetries: -1,
	})
	t.Cleanup(func() {
		slots.Close()
		sentinel.Close()
	})
	return map[string]redis.Cmdable{"Cluster": slots, "Sentinel": sentinel}
}

func writeToAllGroups(t *testing.T, db redis.Cmdable) error {
	for i := range 16 {
		if err := db.Set(t.Context(), fmt.Sprint("key", i), i, 0).Err(); err != nil {
			return err
		}
	}
	return nil
}

func TestCutOffNodeSendsNewClientsToTheMajority(t *testing.T) {
	short.Skip(t)
	for name, test := range map[string]struct {
		nodes            int
		flags            string
		leader, restarts bool
	}{
		"Follower":  {nodes: 3},
		"Leader":    {nodes: 3, leader: true},
		"Restarted": {nodes: 3, restarts: true},
		"Groups":    {nodes: 3, leader: true, flags: "--groups 3"},
		"Placement": {nodes: 5, leader: true, flags: "--groups 3 --replicas 3"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, test.nodes, test.flags, func(t *testing.T, c *sim.Cluster) {
				awaitDiscovery(t, c)
				lone := c.Leader(t)
				if !test.leader {
					lone = c.Others(lone)[0]
				}
				c.Isolate(sim.MachineOf(lone))
				if test.restarts {
					lone.Kill(t)
					lone.Start(t)
				}
				time.Sleep(discoveryTime)
				expect(t, lone, "CLUSTER INFO", "...cluster_slots_ok:0\r\ncluster_slots_pfail:16384...")
				for mode, db := range discoverers(t, c, lone) {
					if err := writeToAllGroups(t, db); err != nil {
						t.Errorf("%s client: %v", mode, err)
					}
				}
				expect(t, lone, "ROLE", "[slave ... :6379 connect ...")
			})
		})
	}
}

// A cluster port covers only the groups that its node leads, so a stand-in must not be shown with one.
func TestCutOffNodeNamesAPortThatCoversAllKeys(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, "--groups 3 --cluster-port 7000", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		lone := c.Nodes[2]
		c.Isolate(sim.MachineOf(lone))
		time.Sleep(discoveryTime)
		expect(t, lone, "CLUSTER INFO", "...cluster_slots_pfail:16384...")
		for _, row := range expect(t, lone, "CLUSTER SLOTS", "[[...]]").Elems {
			addr := fmt.Sprint(row.Elems[2].Elems[0].Str, ":", row.Elems[2].Elems[1].Int)
			if addr != c.Nodes[0].Addr && addr != c.Nodes[1].Addr {
				t.Errorf("slot %d is at %s, which is not the ordinary port of another node", row.Elems[0].Int, addr)
			}
		}
	})
}

func TestClientsLeaveALeaderThatIsCutOff(t *testing.T) {
	short.Skip(t)
	for mode, redirect := range map[string]string{"Cluster": "yes", "Sentinel": "no"} {
		t.Run(mode, func(t *testing.T) {
			simulate(t, 3, "--redirect "+redirect, func(t *testing.T, c *sim.Cluster) {
				awaitDiscovery(t, c)
				leader := c.Leader(t)
				db := discoverers(t, c, leader)[mode]
				if err := writeToAllGroups(t, db); err != nil {
					t.Fatal(err)
				}
				c.Isolate(sim.MachineOf(leader))
				cluster.Poll(t, requestTimeout+failoverTime, "the client to write again", func() error { return writeToAllGroups(t, db) })
			})
		})
	}
}

func TestClientsConnectWithoutALeader(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		heal := c.Cut(func(_, _ *sim.Machine) bool { return true })
		time.Sleep(discoveryTime)
		var clients []redis.Cmdable
		for _, n := range c.Nodes {
			expect(t, n, "CLUSTER INFO", "...cluster_state:fail...")
			for mode, db := range discoverers(t, c, n) {
				if err := db.Ping(t.Context()).Err(); err != nil {
					t.Fatalf("%s client of %s: %v", mode, n.Name, err)
				}
				clients = append(clients, db)
			}
		}
		heal()
		for _, db := range clients {
			cluster.Poll(t, failoverTime, "the client to write", func() error { return writeToAllGroups(t, db) })
		}
	})
}

// requireMaster checks that SENTINEL, CLUSTER, ROLE and INFO of every running node name the leader.
func requireMaster(t *testing.T, c *sim.Cluster) *cluster.Node {
	t.Helper()
	master := c.Leader(t)
	host, port, _ := net.SplitHostPort(master.Addr)
	for _, n := range c.Nodes {
		if !n.Running() {
			continue
		}
		expect(t, n, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "["+host+" "+port+"]")
		expect(t, n, "CLUSTER SLOTS", "[[:0 :16383 ["+host+" :"+port+" ...")
		if n == master {
			expect(t, n, "INFO replication", "...role:master\r...")
		} else {
			expect(t, n, "ROLE", "[slave "+host+" :"+port+" ...")
			expect(t, n, "INFO replication", "...role:slave\r...master_host:"+host+"\r...master_port:"+port+"\r...")
		}
	}
	return master
}

func TestAllCommandsNameOneMaster(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		first := requireMaster(t, c)
		expect(t, c.Others(first)[0], "SENTINEL FAILOVER mymaster", "OK")
		settle()
		second := requireMaster(t, c)
		if second == first {
			t.Fatal("SENTINEL FAILOVER has not changed the master")
		}
		second.Kill(t)
		time.Sleep(failoverTime + discoveryTime)
		third := requireMaster(t, c)
		for _, n := range c.Others(second) {
			expect(t, n, "SENTINEL REPLICAS mymaster", "...s_down,slave,disconnected...")
			if page := n.Do(t, "CLUSTER", "NODES").Str; strings.Count(page, ",fail ") != 1 {
				t.Errorf("%s does not flag the dead node alone:\n%s", n.Name, page)
			}
		}
		expect(t, third, "INFO replication", "...connected_slaves:1\r...")
		if role := third.Do(t, "ROLE"); len(role.Elems[2].Elems) != 1 {
			t.Errorf("ROLE lists the dead node: %s", formatReply(role))
		}
	})
}

// go-redis subscribes and blocks on one node, and publishes and pushes on another.
func TestGoRedisWaitsOnAnotherNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		for _, protocol := range []int{2, 3} {
			ctx := t.Context()
			reader := redis.NewClient(&redis.Options{Addr: c.Nodes[1].Addr, Protocol: protocol, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake()})
			writer := redis.NewClient(&redis.Options{Addr: c.Nodes[2].Addr, Protocol: protocol, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake()})
			sub := reader.PSubscribe(ctx, "go*")
			err := sub.Subscribe(ctx, "other")
			settle()
			for _, channel := range []string{"gopher", "other"} {
				receivers := writer.Publish(ctx, channel, "text").Val()
				if m, err := sub.ReceiveMessage(ctx); err != nil || receivers != 1 || m.Channel != channel || m.Payload != "text" {
					t.Errorf("RESP%d: %d receivers, got %v (error: %v)", protocol, receivers, m, err)
				}
			}
			time.AfterFunc(time.Second, func() { writer.RPush(ctx, "k", "x") })
			popped, timedOut := reader.BLPop(ctx, time.Minute, "k"), reader.BLPop(ctx, time.Second, "k")
			if fmt.Sprint(popped.Val()) != "[k x]" || timedOut.Err() != redis.Nil {
				t.Errorf("RESP%d: %v, then %v", protocol, popped, timedOut)
			}
			if err := errors.Join(err, sub.Close(), reader.Close(), writer.Close()); err != nil {
				t.Error(err)
			}
		}
	})
}
