package simulation

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"coordd/integration/internal/load"
	"coordd/integration/internal/sim"
	"coordd/internal/logcmd"
	"coordd/internal/testhook"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

// These tests provoke limits that the manual states and that histories rarely reach. The tests of package load
// check that the checkers allow no more than these.

// onSlowDisks runs crews on a cluster with several groups until during returns, and requires that they find
// no fault. It returns how many requests timed out.
func onSlowDisks(t *testing.T, c *sim.Cluster, seed uint64, crews []load.Crew, during func(*load.Workload)) int64 {
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Addr)
	}
	w := load.New(t, seed, []load.Kind{}, addrs...)
	w.Dialer, w.PerNode, w.ThinkTime = c.DialContext, 0, 100*time.Millisecond
	w.Layout.SetSeveralGroups(true)
	setSyncTime(c, 50*time.Millisecond)
	w.Begin()
	w.Join(crews...)
	during(w)
	setSyncTime(c, time.Millisecond)
	verdict := w.Finish()
	for _, fault := range verdict.Faults {
		t.Error(fault)
	}
	return verdict.Refused + verdict.Unknown
}

func setSyncTime(c *sim.Cluster, d time.Duration) {
	for _, m := range c.Machines() {
		m.SetSyncTime(d)
	}
}

func TestHotKeyDoesNotTimeOut(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		if timeouts := onSlowDisks(t, c, 1, []load.Crew{load.HotKey()}, func(*load.Workload) { time.Sleep(2 * requestTimeout) }); timeouts > 0 {
			t.Errorf("%d timeouts", timeouts)
		}
	})
}

func TestContendedKeysTimeOutInASeriesOfSlowCommands(t *testing.T) {
	short.Skip(t)
	const seeds, commands, each = 20, 13, 950 * time.Millisecond // too short for a gap between them
	var timeouts int64
	for seed := uint64(1); seed <= seeds && timeouts == 0 && !t.Failed(); seed++ {
		simulate(t, 5, "--groups 3", func(t *testing.T, c *sim.Cluster) {
			timeouts = onSlowDisks(t, c, seed, load.CrossGroupCrews(), func(w *load.Workload) {
				time.Sleep(time.Second) // for the bank to open
				client := connect(t, c.Nodes[0])
				for range commands {
					end := w.Clock.SlowCommand(each)
					client.ask(slowScript(keysOfGroups(3)[0], each))
					end()
				}
			})
		})
	}
	if timeouts == 0 {
		t.Error("no request has timed out")
	}
}

// holdProposals delays the proposals that contain a text until release is called.
func holdProposals(t *testing.T, c *sim.Cluster, text string) (release func()) {
	released := make(chan struct{})
	stop := c.Observe(func(s sim.Step) {
		if s.Stage == testhook.Proposed && bytes.Contains(s.Command, []byte(text)) {
			select {
			case <-released:
			case <-t.Context().Done():
			}
		}
	})
	return func() {
		stop()
		close(released)
	}
}

func TestLateAttachmentEndsInAFurtherStep(t *testing.T) {
	simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		id := grantLease(client)
		tag := keysOfGroups(2)[2-ring.New(2).Owner(ring.SlotOf(id))] // of the other group
		client.expect("LEASE DO "+id+" SET "+tag+"early v", "OK")

		arrive := holdProposals(t, c, tag+"late")
		late := block(t, c.Nodes[1], "LEASE DO "+id+" SET "+tag+"late v")
		client.expect("LEASE REVOKE "+id, "OK")
		settle()
		client.expect("GET "+tag+"early", "nil")

		furtherStep := holdProposals(t, c, logcmd.LeaseRelease)
		arrive()
		late.receive("OK")
		client.expect("GET "+tag+"late", "v")
		furtherStep()
		settle()
		client.expect("GET "+tag+"late", "nil")
		client.expect("LEASE DO "+id+" SET "+tag+"later v", "-NOLEASE ...")
	})
}

func leaderOfGroup(t *testing.T, c *sim.Cluster, group int) *cluster.Node {
	t.Helper()
	for _, n := range c.Nodes {
		if r, err := n.Raft(group); err == nil && r.Role == "leader" {
			return n
		}
	}
	t.Fatalf("group %d has no leader", group)
	return nil
}

// A resumed node's notices of its slow command reach another group one after another, and each postpones expiry.
func TestFrozenCommandPostponesExpiryInOtherGroups(t *testing.T) {
	const ttl, frozenFor = 300 * time.Millisecond, 3 * time.Second
	simulate(t, 3, "--groups 3 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		tags, frozen, other := keysOfGroups(3), leaderOfGroup(t, c, 1), leaderOfGroup(t, c, 2)
		machine, reported := sim.MachineOf(frozen), make(chan time.Duration, 1)
		c.OnFrozenCommand(func(d time.Duration) { reported <- d })
		expect(t, frozen, slowScript(tags[0], ttl), "nil") // opens the connection for notices
		c.Net.SetDelay(machine.Host(), sim.MachineOf(other).Host(), 140*time.Millisecond)
		stop := c.Observe(func(s sim.Step) {
			if s.Stage == testhook.Committed && bytes.Contains(s.Command, []byte(tags[0]+"frozen")) {
				_ = machine.SetPaused(true) // a simulated machine always can
				time.AfterFunc(frozenFor, func() { _ = machine.SetPaused(false) })
			}
		})
		defer stop()
		connect(t, frozen).send("SET " + tags[0] + "frozen 1")
		time.Sleep(frozenFor - ttl/3)

		client := connect(t, other)
		lock := func(owner string) string {
			return fmt.Sprint("LOCK ", tags[1], "lock ", owner, " ", ttl.Milliseconds())
		}
		client.expect(lock("dead"), ":...")
		requireDuration(t, ttl+time.Second, 2*ttl+frozenFor+time.Second, func() {
			client.expect(lock("next")+" WAIT 10000", ":...")
		})
		if d := <-reported; d != frozenFor {
			t.Errorf("the command was reported as frozen for %v, want %v", d, frozenFor)
		}
	})
}

// A replica that was cut off applies a slow command after its reply. A script across groups holds keys while it
// waits for that replica, so it postpones expiry. After a second it reads at the leaders instead.
func TestLaggingReplicaPostponesExpiryInOtherGroups(t *testing.T) {
	const ttl, applyTime = 600 * time.Millisecond, 6 * time.Second
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		tags, leader, lagging := keysOfGroups(3), leaderOfGroup(t, c, 1), leaderOfGroup(t, c, 2)
		first, second, third, last := tags[1]+"a", tags[2]+"b", tags[1]+"c", tags[0]+"d"
		expect(t, leader, fmt.Sprintln("MSET", first, second, second, third, third, last, last, "end"), "OK")
		heal := c.Isolate(sim.MachineOf(lagging))
		expect(t, leader, slowScript(tags[0], applyTime), "nil")
		heal()
		applying := make(chan bool, 1)
		defer c.Observe(func(s sim.Step) {
			if s.ApplyTime() > 0 && s.Machine == sim.MachineOf(lagging) {
				applying <- true
			}
		})()
		<-applying

		const follow = `"local k = KEYS[1] for i = 1, 4 do k = redis.call('GET', k) end return redis.call('SET', KEYS[1], k)"`
		script := connect(t, lagging).send("EVAL " + follow + " 1 " + first)
		client := connect(t, leader)
		lock := func(owner string) string {
			return fmt.Sprint("LOCK ", tags[2], "lock ", owner, " ", ttl.Milliseconds())
		}
		client.expect(lock("dead"), ":...")
		requireDuration(t, time.Second, 2*ttl+2*time.Second, func() {
			client.expect(lock("next")+" WAIT 10000", ":...")
			client.expect("GET "+first, "end")
		})
		script.receive("OK")
	})
}
