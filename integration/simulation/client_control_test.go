package simulation

import (
	"fmt"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

func TestPauseReachesEveryNode(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		operator := connect(t, c.Nodes[0])
		operator.expect("CLIENT PAUSE 60000 WRITE", "OK")
		var writers []*testConn
		for _, n := range c.Nodes {
			writer := connect(t, n).send("SET k v")
			writer.requireSilence(time.Second)
			writers = append(writers, writer)
			expect(t, n, "GET k", "nil")
		}
		expect(t, c.Nodes[1], "CLIENT UNPAUSE", "OK")
		for _, writer := range writers {
			writer.receive("OK")
		}
	})
}

func TestKillReachesEveryNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		operator := connect(t, c.Nodes[0])
		operator.expect("ACL SETUSER app on >x ~* &* +@all", "OK")
		for _, filter := range []string{"USER app", "USER app TYPE normal", "ID"} {
			var victims []*testConn
			for _, n := range c.Nodes {
				victim := connect(t, n)
				victim.expect("AUTH app x", "OK")
				victims = append(victims, victim)
				if filter == "ID" {
					operator.expect(fmt.Sprint("CLIENT KILL ID ", victim.id()), ":1")
				}
			}
			if filter != "ID" {
				operator.expect("CLIENT KILL "+filter, ":3")
			}
			for _, victim := range victims {
				victim.requireClosed()
			}
		}
	})
}

func TestPauseAndKillFailIfANodeMayBeUp(t *testing.T) {
	const missed = "-ERR the command has not reached every node..."
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, cutOff, other := roles(t, c)
		both := func(conn *testConn, pause, kill string) {
			conn.expect("CLIENT PAUSE 1 WRITE", pause)
			conn.expect("CLIENT KILL TYPE pubsub", kill)
		}
		operator, minority := connect(t, leader), connect(t, cutOff)
		heal := c.Isolate(sim.MachineOf(cutOff))
		operator.expect("CLIENT PAUSE 1 WRITE", missed)
		operator.expect(fmt.Sprint("CLIENT KILL ID ", connect(t, other).id()), ":1")
		time.Sleep(2 * failoverTime)
		both(operator, "OK", ":0")
		both(minority, missed, missed)
		heal()
		time.Sleep(failoverTime)
		both(minority, "OK", ":0")
		other.Kill(t)
		settle()
		both(operator, "OK", ":0")
	})
}
