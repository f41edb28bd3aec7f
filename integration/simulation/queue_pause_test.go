package simulation

import (
	"testing"

	"coordd/integration/internal/sim"
)

func TestResumeWakesTheBlockedWorkers(t *testing.T) {
	const acrossGroups = `EVAL "redis.call('mset','a',1,'b',1,'c',1) return redis.call('queueresume',KEYS[1])" 1 q`
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for _, resume := range []string{"QUEUERESUME q", acrossGroups} {
			before := block(t, c.Nodes[0], "RESERVE q w PX 60000 BLOCK 0")
			expect(t, c.Nodes[1], "QUEUEPAUSE q", ":1")
			expect(t, c.Nodes[1], "QUEUEPUSH q a b", ":2")
			after := block(t, c.Nodes[2], "RESERVE q w PX 60000 BLOCK 0")
			before.requireSilence(settleTime)
			expect(t, c.Nodes[1], resume, ":1")
			before.receive("[:... a :1]")
			after.receive("[:... b :1]")
		}
	})
}

func TestPauseAndTotalsMoveWithTheirSlot(t *testing.T) {
	simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		q, conn := keysOfGroups(2)[1], connect(t, c.Nodes[0])
		conn.expect("QUEUEPUSH "+q+" a b", ":2")
		conn.expect(`EVAL "return redis.call('ack',KEYS[1],redis.call('reserve',KEYS[1],'w','PX',900)[1])" 1 `+q, ":1")
		conn.expect("QUEUEPAUSE "+q, ":1")
		reshardTo(t, c, 2)
		conn.expect("RESERVE "+q+" w PX 900", "nil[]")
		rows := ""
		for cursor := ""; cursor != "0"; {
			page := conn.expect("QUEUESCAN 0"+cursor+" FULL", "[...]")
			cursor = page.Elems[0].Str
			rows += formatReply(page.Elems[1])
		}
		if !replyMatches(rows, "...paused :1 finished :1 failed :0 dead-lettered :0...") {
			t.Error(rows)
		}
	})
}
