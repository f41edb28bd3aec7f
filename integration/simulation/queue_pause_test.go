package simulation

import (
	"fmt"
	"testing"
	"time"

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

func TestEveryWaitOnAPausedQueueEndsInTime(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for i, wait := range []struct{ command, reply string }{
			{"RESERVE %s w PX 60000 BLOCK 1000", "nil[]"}, {"RESERVE %s w PX 60000 COUNT 5 BLOCK 1000 SUSPECTS", "nil[]"}, {"BRPOP %s 1", "[... a]"},
		} {
			q := fmt.Sprint("q", i)
			expect(t, c.Nodes[1], "QUEUEPAUSE "+q, ":1")
			ahead := block(t, c.Nodes[0], "RESERVE "+q+" w PX 60000 BLOCK 0")
			expect(t, c.Nodes[1], "QUEUEPUSH "+q+" a b", ":2")
			for _, n := range c.Nodes[1:] {
				began := time.Now()
				expect(t, n, fmt.Sprintf(wait.command, q), wait.reply)
				if took := time.Since(began); took > 1200*time.Millisecond {
					t.Errorf("%s took %v", wait.command, took)
				}
				expect(t, n, "RPUSH "+q+" a", ":...")
			}
			expect(t, c.Nodes[1], "QUEUERESUME "+q, ":1")
			ahead.receive("[:... a :1]")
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
