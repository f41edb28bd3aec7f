package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// Subscribers of all nodes get each message once and in one order, and every node counts them.
func TestPubSubOverAllNodes(t *testing.T) {
	short.Skip(t)
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		const count, messages = 999, 20 // subscribers in all, and messages from each node
		subscribers := make([]*testConn, count)
		for i := range subscribers {
			subscribers[i] = connect(t, c.Nodes[i%3]).send("SUBSCRIBE news")
		}
		for _, s := range subscribers {
			s.receive("[subscribe news :1]")
		}
		publishers := []*testConn{connect(t, c.Nodes[0]), connect(t, c.Nodes[1]), connect(t, c.Nodes[2])}
		for m := range messages {
			for i, p := range publishers {
				p.send(fmt.Sprintf("PUBLISH news %d/%d", i, m))
			}
			for _, p := range publishers {
				p.receive(fmt.Sprint(":", count))
			}
		}
		var order []string
		for range 3 * messages {
			order = append(order, formatReply(subscribers[0].receive("[message news ...]")))
		}
		if len(slices.Compact(slices.Sorted(slices.Values(order)))) != len(order) {
			t.Errorf("a message came twice: %v", order)
		}
		for _, s := range subscribers[1:] {
			s.receive(order...)
		}
		for _, p := range publishers {
			p.expect("PUBSUB NUMSUB news nobody", fmt.Sprintf("[news :%d nobody :0]", count))
		}
		for i := 0; i < count; i += 3 {
			subscribers[i].Close()
		}
		settle()
		publishers[2].expect("PUBSUB NUMSUB news", fmt.Sprintf("[news :%d]", count*2/3))
		publishers[0].expect("PUBLISH news last", fmt.Sprint(":", count*2/3))
		c.RequireEqualReplicas(t, 1)
	})
}

func TestPublishAcrossTheLossOfTheLeader(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, a, b := roles(t, c)
		subscribers := []*testConn{subscribe(t, a, "numbers"), subscribe(t, b, "numbers")}
		subscribe(t, leader, "numbers")
		var want []string
		for i := range 400 {
			if i == 150 {
				leader.Kill(t)
			}
			expect(t, subscribers[i%2].node, fmt.Sprint("PUBLISH numbers ", i), ":...")
			want = append(want, fmt.Sprintf("[message numbers %d]", i))
		}
		c.StartAll(t)
		late := subscribe(t, leader, "numbers")
		expect(t, a, "PUBLISH numbers new", ":3") // without the subscriber that died with the leader
		late.receive("[message numbers new]")
		for _, s := range subscribers {
			s.receive(append(want, "[message numbers new]")...)
		}
		c.RequireEqual(t, 1)
	})
}

func TestSubscribersOfADeadNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, victim, _ := roles(t, c)
		subscribe(t, victim, "news")
		expect(t, leader, "PUBSUB NUMSUB news", "[news :1]")
		victim.Kill(t)
		time.Sleep(absenceTime)
		expect(t, leader, "PUBSUB NUMSUB news", "[news :0]")
	})
}

// SUBSCRIBE is answered after request-timeout, and misses no later message. It also gets the
// earlier ones that the node had missed, since the node cannot tell them apart.
func TestSubscribingAtANodeThatIsCutOff(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, lone, _ := roles(t, c)
		heal := c.Isolate(sim.MachineOf(lone))
		expect(t, leader, "PUBLISH news before", ":0")
		var s *testConn
		requireDuration(t, requestTimeout, requestTimeout+settleTime, func() { s = subscribe(t, lone, "news") })
		expect(t, leader, "PUBLISH news after", ":0")
		heal()
		s.receive("[message news before]", "[message news after]")
	})
}

// A subscriber that does not read is disconnected, and other clients do not notice.
func TestSlowSubscriber(t *testing.T) {
	short.Skip(t)
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n, payload := c.Nodes[0], strings.Repeat("x", 1<<20)
		slow, quick := subscribe(t, n, "flood"), subscribe(t, n, "flood")
		for range 64 { // twice the output limit
			n.Do(t, "PUBLISH", "flood", payload)
			quick.receive("[message flood " + payload + "]")
		}
		expect(t, n, "PUBSUB NUMSUB flood", "[flood :1]")
		slow.requireClosed()
	})
}

// sentinelAddr returns a node's address as Sentinel writes it.
func sentinelAddr(n *cluster.Node) string { return strings.Replace(n.Addr, ":", " ", 1) }

// Clients such as ioredis ask one Sentinel for the master and only subscribe to the others. Those
// must announce the master's replacement too, however briefly it led.
func TestSubscriberHearsOfBriefMaster(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		for _, request := range []string{"SUBSCRIBE +switch-master", "PSUBSCRIBE +switch-*"} {
			for range 5 {
				settle() // any SENTINEL command would make the node publish its pending events
				want := "mymaster " + sentinelAddr(c.Leader(t)) + " "
				s := connect(t, c.Nodes[0])
				s.expect(request, "["+strings.ToLower(request)+" :1]")
				expect(t, c.Nodes[1], "SENTINEL FAILOVER mymaster", "OK")
				for !strings.Contains(formatReply(s.receive("[...message ...")), want) {
				}
				// The periodic check has just run, so the next master is elected and replaced between two checks.
				expect(t, c.Nodes[1], "SENTINEL FAILOVER mymaster", "OK")
			}
		}
	})
}

// A node announces a master before it names it in a reply. Otherwise a client could be given
// one that is replaced before the node's next periodic check, and never hear of the switch.
func TestSentinelEventsPrecedeReplies(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		n := c.Nodes[0]
		s := subscribe(t, n, "+switch-master")
		for range 5 {
			old := sentinelAddr(c.Leader(t))
			expect(t, n, "SENTINEL FAILOVER mymaster", "OK")
			settle()
			master := sentinelAddr(c.Leader(t))
			expect(t, n, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "["+master+"]")
			s.expect("PING", "[message +switch-master mymaster "+old+" "+master+"]", "[pong ]")
		}
	})
}

func TestSentinelEvents(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		old, a, b := roles(t, c)
		subscribers := []*testConn{subscribe(t, a, "+switch-master", "+slave"), subscribe(t, b, "+switch-master", "+slave")}
		old.Kill(t)
		master := c.Leader(t)
		replica := "[message +slave ... @ mymaster " + sentinelAddr(master) + "]"
		for _, s := range subscribers {
			s.receive("[message +switch-master mymaster "+sentinelAddr(old)+" "+sentinelAddr(master)+"]", replica, replica)
		}
		expect(t, master, "PUBLISH +switch-master forged", "-...")
		s := subscribe(t, master, "+sdown", "-sdown")
		down, up := "[message +sdown ..."+sentinelAddr(old)+"...", "[message -sdown ..."+sentinelAddr(old)+"..."
		s.receive(down, down) // as a replica and as a Sentinel
		old.Start(t)
		s.receive(up, up)
	})
}
