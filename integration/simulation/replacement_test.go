package simulation

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

func joinList(nodes []*cluster.Node) string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, sim.MachineOf(n).PeerAddr())
	}
	return strings.Join(addrs, ",")
}

func startWith(t *testing.T, n *cluster.Node, flags string, join []*cluster.Node) {
	sim.MachineOf(n).Start(t, append(strings.Fields(flags), "--join", joinList(join)))
}

func awaitReady(t *testing.T, nodes ...*cluster.Node) {
	t.Helper()
	for _, n := range nodes {
		for began := time.Now(); !sim.MachineOf(n).Ready(); time.Sleep(pollInterval) {
			if time.Since(began) > operationLimit {
				t.Fatalf("%s is not ready (exit: %v)", n.Name, sim.MachineOf(n).Err())
			}
		}
	}
}

// A copy outlasts request-timeout. The new node is not ready before it ends, and the old one does not stop.
func TestReplacementWaitsForASlowCopy(t *testing.T) {
	for _, flags := range []string{"--replicas 1", "--replicas 3", "--replicas 1 --groups 3"} {
		t.Run(flags, func(t *testing.T) {
			simulate(t, 3, flags+" --leave-on-shutdown yes --request-timeout 2s", func(t *testing.T, c *sim.Cluster) {
				for i := range 60 {
					c.Nodes[0].Do(t, "SET", fmt.Sprint("k", i), strings.Repeat("v", 20_000))
				}
				old, last := slices.Clone(c.Nodes), c.Add(t)
				sim.MachineOf(last).ChangeLink(func(l *simnet.Link) { l.Rate = 50_000 })
				last.Start(t)
				awaitReady(t, last)
				for _, n := range old {
					if err := sim.MachineOf(n).Stop(operationLimit); err != nil || !strings.Contains(n.Log(), "left the cluster;") {
						t.Fatalf("%s has not left; its exit: %v", n.Name, err)
					}
				}
				expect(t, last, "DBSIZE", ":60")
				if !slices.ContainsFunc(old, func(n *cluster.Node) bool { return strings.Contains(n.Log(), "is being copied to") }) {
					t.Error("no node has logged what it waited for")
				}
			})
		})
	}
}

func TestNewNodeIsReadyOnlyWithItsReplicas(t *testing.T) {
	simulate(t, 2, "--replicas 1 --groups 6", func(t *testing.T, c *sim.Cluster) {
		for i := range 60 {
			c.Nodes[0].Do(t, "SET", fmt.Sprint("k", i), strings.Repeat("v", 20_000))
		}
		added := c.Add(t)
		sim.MachineOf(added).ChangeLink(func(l *simnet.Link) { l.Rate = 50_000 })
		added.Start(t)
		awaitReady(t, added)
		votes := 0
		for group := 1; group <= 6; group++ {
			if r, err := added.Raft(group); err == nil && slices.Contains(r.Voters, added.Do(t, "CLUSTER", "MYID").Str) {
				votes++
			}
		}
		if votes != 2 {
			t.Errorf("the node is ready with a vote in %d of 6 groups, want 2", votes)
		}
	})
}

// New nodes that have the flags of a cluster join it, however long it is silent and whichever of them names it.
func TestNoSecondCluster(t *testing.T) {
	short.Skip(t)
	for _, flags := range []string{"--leave-on-shutdown yes", "--remove-dead-after 5m", "--self-repair yes"} {
		for _, informed := range [][]int{{0, 1, 2}, {0}, {1}, {2}} {
			t.Run(fmt.Sprint(flags, informed), func(t *testing.T) {
				simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
					expect(t, c.Nodes[0], "LOCK job first 3600000", ":...")
					old, added := slices.Clone(c.Nodes), []*cluster.Node{c.Add(t), c.Add(t), c.Add(t)}
					heal := c.Cut(func(from, to *sim.Machine) bool {
						return slices.Index(c.Machines(), from) < len(old) != (slices.Index(c.Machines(), to) < len(old))
					})
					for i, n := range added {
						if slices.Contains(informed, i) {
							startWith(t, n, flags+" --bootstrap-expect 3", c.Nodes)
						} else {
							startWith(t, n, flags+" --bootstrap-expect 3", added)
						}
					}
					time.Sleep(20 * time.Second)
					heal()
					awaitReady(t, added...)
					for _, n := range added {
						expect(t, n, "LOCK job second 1000", "nil")
					}
				})
			})
		}
	}
}

func TestReplacementAtADeadNodesAddress(t *testing.T) {
	for _, flags := range []string{"--leave-on-shutdown yes", "--remove-dead-after 5m"} {
		simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
			expect(t, c.Nodes[0], "SET k v", "OK")
			c.Nodes[2].Kill(t)
			sim.MachineOf(c.Nodes[2]).Wipe()
			c.Nodes[2].Start(t)
			awaitReady(t, c.Nodes[2])
			c.Nodes[0].Kill(t)
			expect(t, c.Nodes[2], "GET k", "v")
		})
	}
}

func TestAllAddressesChange(t *testing.T) {
	short.Skip(t)
	for _, flags := range []string{"--groups 6 --replicas 3", "--groups 6 --replicas 2"} {
		simulate(t, 5, flags, func(t *testing.T, c *sim.Cluster) {
			for _, key := range keysOfGroups(6) {
				c.Nodes[0].Do(t, "SET", key, "v")
			}
			for range 2 {
				for _, n := range c.Nodes {
					n.Stop(t)
					sim.MachineOf(n).Move()
				}
				for _, n := range c.Nodes {
					startWith(t, n, flags, c.Nodes)
				}
				awaitReady(t, c.Nodes...)
				expect(t, c.Nodes[0], "DBSIZE", ":6")
			}
		})
	}
}

// Two nodes take a group's quorum with them. Neither is removed when they return, together or nearly so.
func TestReturningNodesAreNotRemoved(t *testing.T) {
	short.Skip(t)
	for _, apart := range []time.Duration{0, 1500 * time.Millisecond} {
		const flags = "--groups 6 --replicas 3 --remove-dead-after 6s --bootstrap-expect 3"
		sim.Run(t, cluster.Options{Nodes: 5}, func(t *testing.T, c *sim.Cluster) {
			for _, n := range c.Nodes {
				startWith(t, n, flags, c.Nodes)
			}
			awaitReady(t, c.Nodes...)
			report := c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 5, Replicas: 3})
			away := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *cluster.Node) bool {
				r, err := n.Raft(1)
				id := n.Do(t, "CLUSTER", "MYID").Str
				return err != nil || !slices.Contains(r.Voters, id) || id == report.Groups[0].Leader
			})[:2]
			for _, n := range away {
				n.Pause(t)
			}
			time.Sleep(20 * time.Second)
			for _, n := range away {
				n.Resume(t)
				time.Sleep(apart)
			}
			time.Sleep(15 * time.Second)
			c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 5, Replicas: 3})
		})
	}
}

// A partition ends in each second around the decision, while earlier probes still wait for their timeouts.
func TestNodeIsRemovedOnlyWhileItIsUnreachable(t *testing.T) {
	short.Skip(t)
	outcomes := map[bool]int{}
	for i := range 20 {
		away := time.Duration(7+i%5) * time.Second
		sim.Run(t, cluster.Options{Nodes: 4}, func(t *testing.T, c *sim.Cluster) {
			for _, n := range c.Nodes {
				startWith(t, n, "--remove-dead-after 6s --bootstrap-expect 3", c.Nodes)
			}
			awaitReady(t, c.Nodes...)
			report := c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 4, Replicas: 4})
			follower := slices.IndexFunc(c.Nodes, func(n *cluster.Node) bool {
				id := n.Do(t, "CLUSTER", "MYID").Str
				return id != report.Groups[0].Leader && id != report.Groups[1].Leader
			})
			var removed atomic.Bool
			defer c.Observe(func(s sim.Step) {
				if s.Group == 0 && s.Is("gone/") {
					removed.Store(true)
				}
			})()
			heal := c.Cut(func(_, to *sim.Machine) bool { return to == sim.MachineOf(c.Nodes[follower]) })
			survey := time.Now().Add(away).Truncate(time.Second)
			time.Sleep(time.Until(survey) + 600*time.Millisecond) // probes begin and time out at whole seconds
			heal()
			time.Sleep(returnGrace) // a decision that was under way may still take effect
			inTime := removed.Load()
			outcomes[inTime]++
			time.Sleep(3 * time.Second) // until every probe has ended
			if removed.Load() && !inTime {
				t.Errorf("after a partition of %v, the node was removed although it was back", away)
			}
		})
	}
	if len(outcomes) != 2 {
		t.Errorf("the partitions do not span the decision: %v", outcomes)
	}
}

// After many later removals no snapshot has a trace of a node, and it still learns that it was removed.
func TestRemovedMembersArePruned(t *testing.T) {
	short.Skip(t)
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		stays, first, other := c.Nodes[0], c.Add(t), c.Add(t)
		join := func(n *cluster.Node) (id string) {
			startWith(t, n, "--groups 2", c.Nodes[:1])
			awaitReady(t, n)
			return n.Do(t, "CLUSTER", "MYID").Str
		}
		firstID := join(first)
		join(other)
		for _, key := range keysOfGroups(2) {
			expect(t, first, "LOCK "+key+" owner 1000", ":...")
			connect(t, first).block("BLPOP " + key + "list 0")
			connect(t, first).expect("SUBSCRIBE "+key, "...")
		}
		first.Kill(t)
		time.Sleep(failoverTime)
		stays.Do(t, "CLUSTER", "REMOVE", firstID)
		for range 33 {
			stays.Do(t, "CLUSTER", "REMOVE", other.Do(t, "CLUSTER", "MYID").Str)
			other.Kill(t)
			sim.MachineOf(other).Wipe()
			join(other)
		}
		time.Sleep(3 * time.Minute)
		for range 2 { // the snapshot before the last is kept too
			stays.Do(t, "FLUSHALL")
			stays.Do(t, "SAVE")
		}
		snapshots := 0
		_ = filepath.WalkDir(sim.MachineOf(stays).Dir(), func(path string, d fs.DirEntry, _ error) error {
			if data, _ := os.ReadFile(path); d.Name() == "state.bin" {
				if snapshots++; bytes.Contains(data, []byte(firstID)) {
					t.Errorf("%s has the ID %s: %q", path, firstID, data[max(0, bytes.Index(data, []byte(firstID))-60):])
				}
			}
			return nil
		})
		if snapshots < 3 {
			t.Errorf("%d snapshots were found", snapshots)
		}
		sim.MachineOf(first).Move()
		startWith(t, first, "--groups 2", c.Nodes[:1])
		time.Sleep(2 * failoverTime)
		if first.Running() || !strings.Contains(first.Log(), "was removed from the cluster") {
			t.Error("the node that was removed first has not stopped")
		}
		stays.WaitLayout(t, cluster.Layout{Nodes: 2, Replicas: 2})
	})
}

// A node takes the address of a member that is lost. Nodes can still join, at any address that is free.
func TestAddressOfADeadMember(t *testing.T) {
	for _, flags := range []string{"", "--groups 3 --replicas 3"} {
		simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
			stays, moves, lost := c.Nodes[0], c.Nodes[1], c.Nodes[2]
			expect(t, stays, "SET k v", "OK")
			lost.Kill(t)
			moves.Kill(t)
			vacated := sim.MachineOf(moves).Host()
			sim.MachineOf(moves).MoveTo(sim.MachineOf(lost).Host())
			sim.MachineOf(lost).Move()
			startWith(t, moves, flags, c.Nodes[:1])
			awaitReady(t, moves)
			time.Sleep(failoverTime) // it has registered its address

			elsewhere, successor := c.Add(t), c.Add(t)
			sim.MachineOf(successor).MoveTo(vacated)
			for _, n := range []*cluster.Node{elsewhere, successor, lost} { // the last was not lost after all
				startWith(t, n, flags, c.Nodes[:1])
				awaitReady(t, n)
				expect(t, n, "GET k", "v")
			}
		})
	}
}

// afterRemovalOfTheFirstNode runs a test when the node that has no join list is stopped, removed and wiped.
func afterRemovalOfTheFirstNode(t *testing.T, flags string, test func(*testing.T, *sim.Cluster)) {
	sim.Run(t, cluster.Options{Nodes: 4}, func(t *testing.T, c *sim.Cluster) {
		first := c.Nodes[0]
		sim.MachineOf(first).Start(t, strings.Fields(flags))
		awaitReady(t, first)
		for i, n := range c.Nodes[1:] {
			startWith(t, n, flags, c.Nodes[i:i+1])
			awaitReady(t, n)
		}
		id := first.Do(t, "CLUSTER", "MYID").Str
		expect(t, first, "LOCK job first 3600000", ":...")
		first.StopIn(t, operationLimit)
		if flags == "--self-repair yes" {
			expect(t, c.Nodes[1], "CLUSTER FORGET "+id, "OK")
		}
		c.Nodes[1].WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 3})
		sim.MachineOf(first).Wipe()
		for _, n := range c.Nodes[1:] { // none remembers the address by itself
			n.Kill(t)
			startWith(t, n, flags, c.Nodes[1:])
			awaitReady(t, n)
		}
		test(t, c)
	})
}

func TestRebuiltFirstNodeRejoins(t *testing.T) {
	for _, flags := range []string{"--remove-dead-after 3s", "--leave-on-shutdown yes", "--self-repair yes"} {
		afterRemovalOfTheFirstNode(t, flags, func(t *testing.T, c *sim.Cluster) {
			sim.MachineOf(c.Nodes[0]).Start(t, strings.Fields(flags))
			awaitReady(t, c.Nodes[0])
			expect(t, c.Nodes[0], "LOCK job second 1000", "nil")
		})
	}
}

// bootstrapUnheard has a node create a cluster of its own without hearing of another, like one without peer settings.
func bootstrapUnheard(t *testing.T, c *sim.Cluster, n *cluster.Node) {
	t.Helper()
	defer c.Isolate(sim.MachineOf(n))()
	sim.MachineOf(n).Start(t, nil)
	awaitReady(t, n)
}

func TestAddressOfARemovedFirstNodeCanBeReused(t *testing.T) {
	for _, alone := range []bool{true, false} {
		afterRemovalOfTheFirstNode(t, "--self-repair yes", func(t *testing.T, c *sim.Cluster) {
			reused := c.Nodes[0]
			if alone {
				bootstrapUnheard(t, c, reused)
			} else {
				pair := []*cluster.Node{reused, c.Add(t)}
				for _, n := range pair {
					startWith(t, n, "--self-repair yes --bootstrap-expect 2", pair)
				}
			}
			awaitReady(t, reused)
			time.Sleep(failoverTime) // the old cluster has called
			expect(t, reused, "LOCK job second 1000", ":...")
			if warned := strings.Contains(reused.Log(), "another cluster's first node"); warned != alone {
				t.Errorf("alone: %v, warned: %v", alone, warned)
			}
		})
	}
}

// The cluster goes on calling after a mistaken start, but not once another cluster has settled at the address.
func TestCallsToARemovedFirstNodeEnd(t *testing.T) {
	short.Skip(t)
	for ran, want := range map[time.Duration]string{10 * time.Second: "nil", 310 * time.Second: ":1"} {
		afterRemovalOfTheFirstNode(t, "--self-repair yes", func(t *testing.T, c *sim.Cluster) {
			m := sim.MachineOf(c.Nodes[0])
			bootstrapUnheard(t, c, c.Nodes[0])
			time.Sleep(ran) // as a cluster of its own
			m.Kill()
			m.Wipe()
			m.Start(t, []string{"--self-repair", "yes"})
			awaitReady(t, c.Nodes[0])
			expect(t, c.Nodes[0], "LOCK job second 1000", want)
		})
	}
}
