package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

func TestLimitsWakeTheBlockedWorkers(t *testing.T) {
	const acrossGroups = `EVAL "redis.call('mset','a',1,'b',1,'c',1) return redis.call('ack',KEYS[1],ARGV[1])" 1 Q $`
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for i, limit := range []struct{ set, end string }{ // without an end, it takes 10 s
			{"QUEUELIMIT Q CONCURRENCY 1", "ACK Q $"},
			{"QUEUELIMIT Q CONCURRENCY 1", acrossGroups},
			{"QUEUELIMIT Q CONCURRENCY 1", "NACK Q $ DELAY 600000"},
			{"QUEUELIMIT Q CONCURRENCY 1", "DEADLETTER Q $"},
			{"QUEUELIMIT Q CONCURRENCY 1", "QUEUEDISCARD Q RESERVED $"},
			{"QUEUELIMIT Q CONCURRENCY 1", "EXTEND Q $ PX 1"},
			{"QUEUELIMIT Q CONCURRENCY 1", "QUEUELIMIT Q CONCURRENCY 2"},
			{"QUEUELIMIT Q RATE 1 600000", "QUEUELIMIT Q RATE 0 1"},
			{"QUEUELIMIT Q RATE 1 10000", ""},
			{"QUEUEPAUSE Q PX 10000", ""},
		} {
			q, conn := fmt.Sprint("q", i), connect(t, c.Nodes[1])
			fill := strings.NewReplacer(" Q ", " "+q+" ")
			conn.expect("QUEUEPUSH "+q+" a b", ":2")
			if strings.HasPrefix(limit.set, "QUEUELIMIT") {
				conn.expect(fill.Replace(limit.set), "...")
			}
			ticket := conn.expect("RESERVE "+q+" w PX 600000 MAXTRIES 1", "[:... a :1]").Elems[0].Int
			conn.expect(fill.Replace(limit.set), "...")
			began := time.Now()
			waiter := block(t, c.Nodes[0], "RESERVE "+q+" w PX 600000 BLOCK 0")
			expect(t, c.Nodes[2], "RESERVE "+q+" w PX 600000 BLOCK 1000", "nil[]")
			waiter.requireSilence(settleTime)
			due := began.Add(10 * time.Second)
			if limit.end != "" {
				conn.expect(strings.ReplaceAll(fill.Replace(limit.end), "$", fmt.Sprint(ticket)), "...")
				due = time.Now()
			}
			time.Sleep(time.Until(due))
			waiter.receive("[:... b :1]")
			if late := time.Since(due); late > 200*time.Millisecond {
				t.Errorf("%v: the worker was served %v late", limit, late)
			}
		}
	})
}

func TestJobsAndLimitsMoveWithTheirSlot(t *testing.T) {
	simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		q, conn := keysOfGroups(2)[1], connect(t, c.Nodes[0])
		conn.expect("QUEUELIMIT "+q+" RATE 1 60000", "...")
		conn.expect("QUEUEPUSH "+q+" a", ":1")
		conn.expect("QUEUEPUSHNX "+q+" order-7 b", ":1")
		began := time.Now()
		first := conn.expect("RESERVE "+q+" w PX 600000 WITHID", "[:... a :1 ...]").Elems
		conn.expect(fmt.Sprint("NACK ", q, " ", first[0].Int), ":1")
		waiter := block(t, c.Nodes[1], "RESERVE "+q+" w PX 600000 BLOCK 0 WITHID")
		reshardTo(t, c, 2)
		conn.expect("QUEUEPUSHNX "+q+" order-7 b", ":0")
		conn.expect("QUEUEFIND "+q+" order-7", "...state ready...")
		waiter.requireSilence(time.Until(began.Add(59 * time.Second)))
		waiter.receive(fmt.Sprintf("[:... a :2 %s :%d]", first[3].Str, first[4].Int))
	})
}

func TestAJobKeepsItsIDAcrossGroups(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		conn.expect(`EVAL "redis.call('mset','a',1,'b',1,'c',1) return redis.call('queuepushnx',KEYS[1],'order-7','job')" 1 q0`, ":1")
		for i := range 6 {
			conn.expect(fmt.Sprintf("RENAME q%d q%d", i, i+1), "...")
		}
		conn.expect("RESERVE q6 w PX 600000 WITHID", "[:... job :1 order-7 :...]")
	})
}
