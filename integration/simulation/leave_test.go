package simulation

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

// terminate sends SIGTERM, and does not wait for the exit.
func terminate(n *cluster.Node) { _ = sim.MachineOf(n).Stop(0) }

// requireDiscovery checks what new Sentinel and Cluster clients find through a node.
func requireDiscovery(t *testing.T, c *sim.Cluster, n *cluster.Node, keys int) {
	t.Helper()
	dial := func(host string, port any) *testConn {
		conn, err := c.Dial(fmt.Sprint(host, ":", port))
		if err != nil {
			t.Fatalf("%s names a closed node: %v", n.Name, err)
		}
		t.Cleanup(func() { conn.Close() })
		return &testConn{Client: conn, t: t, node: n}
	}
	expect(t, n, "SENTINEL MASTER mymaster", "[... flags master ...]")
	addr := expect(t, n, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "[...]").Elems
	dial(addr[0].Str, addr[1].Str).send("ROLE", "SET k0 v").receive("[master ...]", "OK")

	nodes, masters := map[string]*testConn{}, map[string]bool{}
	for _, slots := range n.Do(t, "CLUSTER", "SLOTS").Elems {
		masters[slots.Elems[2].Elems[0].Str] = true
		for _, node := range slots.Elems[2:] {
			if host := node.Elems[0].Str; nodes[host] == nil {
				nodes[host] = dial(host, node.Elems[1].Int)
			}
		}
	}
	listed := 0
	for host := range masters {
		listed += len(nodes[host].expect("KEYS *", "[...]").Elems)
	}
	if listed != keys {
		t.Errorf("the masters that %s names list %d of %d keys", n.Name, listed, keys)
	}
}

func requireLeadsNothing(t *testing.T, via *cluster.Node, id string) {
	t.Helper()
	report, err := via.Report()
	if err != nil || report.Node(id) == nil {
		t.Fatalf("the node is not in the report: %v", err)
	}
	for _, g := range report.Groups {
		if g.Leader == id && g.HealthyVoters > 1 {
			t.Errorf("the node that is leaving leads group %d", g.ID)
		}
	}
}

// Sentinel's master stops, or is removed, and its replicas take long to copy.
func TestDiscoveryDuringALongLeave(t *testing.T) {
	const keys = 60
	for _, layout := range []string{"--replicas 3", "--replicas 1", "--replicas 3 --groups 4", "--replicas 1 --groups 4"} {
		for _, how := range []string{"stop", "remove"} {
			t.Run(layout+" "+how, func(t *testing.T) {
				short.Skip(t)
				simulate(t, 4, layout+" --leave-on-shutdown yes --cluster-port "+clusterPort, func(t *testing.T, c *sim.Cluster) {
					for i := range keys {
						c.Nodes[0].Do(t, "SET", fmt.Sprint("k", i), strings.Repeat("v", 20_000))
					}
					leaver := c.Leader(t)
					others, id := c.Others(leaver), leaver.Do(t, "CLUSTER", "MYID").Str
					for _, m := range c.Machines() {
						m.ChangeLink(func(l *simnet.Link) { l.Rate = 50_000 })
					}
					if how == "stop" {
						terminate(leaver)
					} else {
						connect(t, others[0]).send("CLUSTER REMOVE " + id)
					}
					time.Sleep(time.Second) // for the handover
					for _, m := range c.Machines() {
						m.ChangeLink(func(l *simnet.Link) { l.Rate = 0 })
					}
					for _, n := range others {
						requireDiscovery(t, c, n, keys)
					}
					requireLeadsNothing(t, others[0], id)
					others[0].WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: int(layout[len("--replicas ")] - '0')})
					requireDiscovery(t, c, others[0], keys)
				})
			})
		}
	}
}

// A voter that cannot leave yet leads nothing, waits through an outage, and leaves once it can.
func TestNodeThatCannotLeave(t *testing.T) {
	for _, groups := range []string{"1", "3"} {
		simulate(t, 3, "--leave-on-shutdown yes --cluster-port "+clusterPort+" --groups "+groups, func(t *testing.T, c *sim.Cluster) {
			leaver, stays, down := roles(t, c)
			id := leaver.Do(t, "CLUSTER", "MYID").Str
			down.Kill(t)
			terminate(leaver)
			for range 3 {
				time.Sleep(discoveryTime) // leaders would be spread again meanwhile
				requireDiscovery(t, c, stays, 1)
				requireLeadsNothing(t, stays, id)
				expect(t, stays, "SENTINEL CKQUORUM mymaster", "OK 2 ...")
			}
			if !strings.Contains(leaver.Log(), "would lose the quorum") {
				t.Error("the node has not said why it waits")
			}

			stays.Kill(t)
			time.Sleep(time.Minute) // much longer than request-timeout
			stays.Start(t)
			time.Sleep(2 * failoverTime) // the leaver lets others win an election first
			requireDiscovery(t, c, stays, 1)
			down.Start(t)
			leaver.StopIn(t, 2*failoverTime)
			stays.WaitLayout(t, cluster.Layout{Nodes: 2, Replicas: 2})
		})
	}
}

// A node that cannot take a leaver's replicas does not hold it up.
func TestLeaveFindsAnotherReceiver(t *testing.T) {
	for _, fault := range []string{"dies", "loses its directory"} {
		simulate(t, 4, "--replicas 1 --leave-on-shutdown yes", func(t *testing.T, c *sim.Cluster) {
			leaver := c.Leader(t)
			expect(t, leaver, "SET k v", "OK")
			others := c.Others(leaver)
			id := func(n *cluster.Node) string { return n.Do(t, "CLUSTER", "MYID").Str }
			slices.SortFunc(others, func(a, b *cluster.Node) int { return strings.Compare(id(a), id(b)) })
			receiver := others[0] // ties go to the lowest ID
			if fault == "dies" {
				receiver.Kill(t)
			} else if err := os.RemoveAll(sim.MachineOf(receiver).Dir()); err != nil {
				t.Fatal(err)
			}
			leaver.StopIn(t, 4*failoverTime)
			expect(t, others[1], "GET k", "v")
		})
	}
}

// A node that was killed while it waited is an ordinary member again.
func TestAbandonedLeave(t *testing.T) {
	simulate(t, 3, "--leave-on-shutdown yes", func(t *testing.T, c *sim.Cluster) {
		leaver, stays, down := roles(t, c)
		down.Kill(t)
		terminate(leaver)
		time.Sleep(failoverTime) // the removal has been refused
		leaver.Kill(t)
		time.Sleep(failoverTime) // and its last request has ended
		c.StartAll(t)
		awaitDiscovery(t, c)
		c.MakeLeader(t, leaver)
		expect(t, stays, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "["+sim.MachineOf(leaver).Host()+" ...]")
	})
}

func TestNodeWithoutAVoteStopsInAnOutage(t *testing.T) {
	short.Skip(t)
	// Five nodes vote in group 0, and a sixth may have group 1.
	simulate(t, 7, "--leave-on-shutdown yes --replicas 1 --request-timeout 2s", func(t *testing.T, c *sim.Cluster) {
		report := c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 7, Replicas: 1})
		i := slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool { return report.Node(n.Do(t, "CLUSTER", "MYID").Str).Role == "nonvoter" })
		if i < 0 {
			t.Fatal("every node votes")
		}
		for _, n := range c.Others(c.Nodes[i]) {
			n.Kill(t)
		}
		if err := sim.MachineOf(c.Nodes[i]).Stop(2 * failoverTime); err == nil || !strings.Contains(err.Error(), "has no vote") {
			t.Errorf("its exit: %v", err)
		}
	})
}

func TestWholeClusterStopsPromptly(t *testing.T) {
	for flags, limit := range map[string]time.Duration{
		"--groups 3":              time.Second,
		"--leave-on-shutdown yes": 8 * time.Second,
		"--leave-on-shutdown yes --groups 3 --replicas 1": 10 * time.Second,
	} {
		for _, apart := range []time.Duration{0, 3 * time.Millisecond, 300 * time.Millisecond} {
			t.Run(fmt.Sprint(flags, " ", apart), func(t *testing.T) {
				if apart > 0 {
					short.Skip(t)
				}
				simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
					var stops sync.WaitGroup
					for _, m := range c.Machines() {
						stops.Go(func() {
							if err := m.Stop(limit); err != nil {
								t.Error(err)
							}
						})
						time.Sleep(apart) // between the signals
					}
					stops.Wait()
				})
			})
		}
	}
}

func TestDiscoveryThroughEveryOperation(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	needs := map[string]string{"leave": "leave-on-shutdown=yes", "leave-in-outage": "leave-on-shutdown=yes", "raise-version": "version=8"}
	for _, op := range operations() {
		t.Run(op.name, func(t *testing.T) {
			spec := fmt.Sprintf("seed=1 %s nodes=4 groups=2 replicas=3 episodes=1 workloads=discovery actions=%s %s", plainCluster, op.name, needs[op.name])
			if result := runChild(t, spec, ""); result.err != nil {
				t.Error(result)
			}
		})
	}
}
