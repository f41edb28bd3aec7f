package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// absenceTime is enough for the cluster to drop the waiters and subscribers of a silent node.
const absenceTime = 8 * time.Second

// runWaiterCases runs each case on empty databases, and checks that it leaves no client blocked.
func runWaiterCases(t *testing.T, c *sim.Cluster, cases ...func(*testing.T, []*cluster.Node)) {
	for _, run := range cases {
		run(t, c.Nodes)
		settle()
		for _, n := range c.Nodes {
			expect(t, n, "INFO clients", "...blocked_clients:0\r...")
		}
		expect(t, c.Nodes[0], "FLUSHALL", "OK")
	}
}

func TestBlocking(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		runWaiterCases(t, c, popsKeepArrivalOrder, closedClientPopsNothing, popPrecedesNextCommand, popTimesOut,
			popIsUnblocked, pipelineWaitsBehindPop, popNeverWaitsInTransactions, streamReadersWake, claimingReadersWake)
	})
}

func popsKeepArrivalOrder(t *testing.T, nodes []*cluster.Node) {
	var waiters []*testConn
	for i := range 9 {
		waiters = append(waiters, block(t, nodes[i%3], "BLPOP k {k}l 0"))
	}
	expect(t, nodes[1], "INFO clients", "...blocked_clients:3\r...")
	expect(t, nodes[1], "RPUSH {k}l 0 1 2 3", ":4")
	expect(t, nodes[2], "RPUSH {k}l 4 5 6 7 8", ":...")
	for i, w := range waiters {
		w.receive(fmt.Sprintf("[{k}l %d]", i))
	}
	move := block(t, nodes[0], "BLMOVE k {k}l LEFT RIGHT 0")
	pop := block(t, nodes[1], "BLMPOP 0 1 {k}l LEFT COUNT 2")
	sorted := block(t, nodes[2], "BZPOPMIN k 0")
	expect(t, nodes[2], "RPUSH k x", ":1")
	move.receive("x")
	pop.receive("[{k}l [x]]")
	expect(t, nodes[0], "ZADD k 1 m", ":1")
	sorted.receive("[k m 1]")
}

// A push may overtake the disconnect. The element then returns from escrow.
func closedClientPopsNothing(t *testing.T, nodes []*cluster.Node) {
	for round := range 9 {
		block(t, nodes[round%3], "BLPOP k 0").Close()
		expect(t, nodes[round/3], "RPUSH k x", ":1")
		settle()
		expect(t, nodes[(round+1)%3], "LPOP k 2", "[x]")
	}
	closed, next := block(t, nodes[0], "BLPOP k 0"), block(t, nodes[1], "BLPOP k 0")
	closed.Close()
	expect(t, nodes[2], "RPUSH k x", ":1")
	next.receive("[k x]")
}

func popPrecedesNextCommand(t *testing.T, nodes []*cluster.Node) {
	for _, n := range nodes {
		waiter := block(t, n, "BLPOP k 0")
		connect(t, n).send("MULTI", "RPUSH k unseen", "DEL k", "EXEC",
			"EVAL redis.call('rpush','k','unseen');redis.call('del','k') 1 k", "RPUSH k x", "DEL k")
		waiter.receive("[k x]")
	}
}

func popTimesOut(t *testing.T, nodes []*cluster.Node) {
	for _, n := range nodes {
		requireDuration(t, time.Second/2, time.Second/2+settleTime, func() { expect(t, n, "BLPOP k 0.5", "nil[]") })
	}
	expect(t, nodes[0], "RPUSH k x", ":1")
	expect(t, nodes[1], "LRANGE k 0 -1", "[x]")
}

func popIsUnblocked(t *testing.T, nodes []*cluster.Node) {
	n := nodes[1]
	a, b := connect(t, n), connect(t, n)
	unblockA, unblockB := fmt.Sprint("CLIENT UNBLOCK ", a.id()), fmt.Sprint("CLIENT UNBLOCK ", b.id(), " ERROR")
	a.block("BLPOP k 0")
	b.block("BZPOPMAX k 0")
	expect(t, n, "CLIENT LIST", "... flags=b ... flags=b ...")
	expect(t, n, unblockA, ":1")
	a.receive("nil[]")
	expect(t, n, unblockB, ":1")
	b.receive("-UNBLOCKED client unblocked via CLIENT UNBLOCK")
	expect(t, n, unblockA, ":0")
	a.expect("PING", "PONG")
}

func pipelineWaitsBehindPop(t *testing.T, nodes []*cluster.Node) {
	waiter := block(t, nodes[2], "BLPOP k 0").send("RPUSH k z", "BLPOP k 0", "PING")
	expect(t, nodes[0], "RPUSH k x", ":1")
	waiter.receive("[k x]", ":1", "[k z]", "PONG")
}

func popNeverWaitsInTransactions(t *testing.T, nodes []*cluster.Node) {
	waiter := block(t, nodes[0], "BLPOP k 0")
	connect(t, nodes[1]).send("MULTI", "BLPOP k 0", "RPUSH k a b", "BLPOP k 0", "BLMOVE nosuch k LEFT LEFT 0", "EXEC").
		receive("OK", "QUEUED", "QUEUED", "QUEUED", "QUEUED", "[nil[] :2 [k a] nil]")
	waiter.receive("[k b]")
	expect(t, nodes[1], `EVAL "return redis.call('BLPOP', KEYS[1], 3600) == false" 1 k`, ":1")
}

func streamReadersWake(t *testing.T, nodes []*cluster.Node) {
	const consume = "XREADGROUP GROUP g me COUNT 1 BLOCK 0 STREAMS s >"
	expect(t, nodes[0], "XGROUP CREATE s g $ MKSTREAM", "OK")
	var readers, consumers []*testConn
	for _, n := range nodes {
		readers = append(readers, block(t, n, "XREAD BLOCK 0 STREAMS s $"))
		consumers = append(consumers, block(t, n, consume))
	}
	for i, n := range nodes {
		expect(t, n, fmt.Sprintf("XADD s %d-1 f v", i+1), "...-1")
	}
	for i := range nodes {
		readers[i].receive("[[s [[1-1 [f v]]...")
		consumers[i].receive(fmt.Sprintf("[[s [[%d-1 [f v]]]]]", i+1))
	}
	consumer := block(t, nodes[1], consume)
	expect(t, nodes[2], "XGROUP DESTROY s g", ":1")
	consumer.receive("-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option")
}

func claimingReadersWake(t *testing.T, nodes []*cluster.Node) {
	const entry, claim = "[[s [[1-0 [f v]...", "XREADGROUP CLAIM 3600000 GROUP g c BLOCK 0 STREAMS s >"
	writer, reader := connect(t, nodes[0]), connect(t, nodes[1])
	writer.expect("XGROUP CREATE s g $ MKSTREAM", "OK")
	reader.block("XREAD BLOCK 0 STREAMS s +")
	writer.expect("XADD s 1 f v", "1-0")
	reader.send("XREADGROUP GROUP g c BLOCK 0 STREAMS s >").receive(entry, entry)
	for _, wake := range []string{"XNACK s g FAIL IDS 1 1", "XCLAIM s g d 0 1 IDLE 3599800"} { // the second 200 ms later
		reader.block(claim)
		writer.expect(wake, "...")
		reader.receive(entry)
	}
}

func TestBlockingOverGroups(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(3)
		for i, key := range keys {
			for _, waitsFor := range []string{key, keys[0] + " " + keys[1] + " " + keys[2]} {
				waiter := block(t, c.Nodes[i], "BLPOP "+waitsFor+" 0")
				expect(t, c.Nodes[(i+1)%3], "RPUSH "+key+" x", ":1")
				waiter.receive("[" + key + " x]")
			}
		}
	})
}

// Each node hosts one of the two groups.
func TestBlockingAcrossGroups(t *testing.T) {
	simulate(t, 2, "--groups 2 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		a, b := connect(t, c.Nodes[0]), connect(t, c.Nodes[1])
		names := strings.NewReplacer("@a", keysOfGroups(2)[0], "@b", keysOfGroups(2)[1])
		for _, test := range []struct{ wait, wake, want string }{
			{"BLPOP @a @b 0", "RPUSH @b x", "[@b x]"},
			{"BLPOP @a @b 0", "EVAL return(redis.call('rpush',KEYS[2],'y')+redis.call('rpush',KEYS[1],'x')) 2 @a @b", "[@a x]"},
			{"BZMPOP 0 2 @b @a MAX", "ZADD @a 1 m", "[@a [[m 1]]]"},
			{"BLMOVE @b @a LEFT LEFT 0", "RPUSH @b x", "x"},
			{"ONCE s 1 0 BRPOP @a @b 0", "RPUSH @b x", "[@b x]"},
			{"XREAD BLOCK 0 STREAMS @a @b $ $", "XADD @b 1 f v", "[[@b [[1-0 [f v]]]]]"},
		} {
			a.expect("FLUSHALL", "OK")
			a.block(names.Replace(test.wait))
			b.expect(names.Replace(test.wake), "...")
			a.receive(names.Replace(test.want))
		}
		playLines(names.Replace(`
			ONCE s 1 0 BRPOP @a @b 0 -> [@b x]
			BLPOP @a @b 0 -> -WRONGTYPE ...
			XADD @a 1 f v -> 1-0
			XREAD COUNT 1 BLOCK 0 STREAMS @a @b 0 0 -> [[@a [[1-0 [f v]]]] [@b [[1-0 [f v]]]]]
			XREADGROUP GROUP g c BLOCK 0 STREAMS @a @b > > -> -NOGROUP ...
			DEL @a @b -> :2
			ONCE s 2 1 BLMOVE @a @b LEFT LEFT 0.01 -> nil[]
			RPUSH @a x -> :1
			ONCE s 2 1 BLMOVE @a @b LEFT LEFT 0.01 -> nil[]
			BLMOVE @a @b LEFT LEFT 0 -> x
			LRANGE @b 0 -1 -> [x]`), a, b)
	})
}

// Waiters on the other nodes keep their order when the leader dies, or a follower whose waiters came first.
func TestWaitersSurviveAnotherNode(t *testing.T) {
	for victim, name := range []string{"Leader", "Follower"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, follower, _ := roles(t, c)
				dead := []*cluster.Node{leader, follower}[victim]
				for range 5 * victim {
					block(t, dead, "BLPOP k 0")
				}
				var waiters []*testConn
				for i := range 6 {
					waiters = append(waiters, block(t, c.Others(dead)[i%2], "BLPOP k 0"))
				}
				dead.Kill(t)
				requireDuration(t, 0, absenceTime, func() {
					expect(t, c.Others(dead)[0], "RPUSH k 0 1 2 3 4 5 6", ":7")
					for i, w := range waiters {
						w.receive(fmt.Sprintf("[k %d]", i))
					}
				})
				expect(t, c.Others(dead)[1], "LRANGE k 0 -1", "[6]")
			})
		})
	}
}

// While an element is in escrow for a dead node, a waiter behind it outlasts its timeout.
func TestTimeoutBehindADeadNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, victim, survivor := roles(t, c)
		block(t, victim, "BLPOP k 0")
		victim.Kill(t)
		expect(t, leader, "RPUSH k x", ":1")
		expect(t, survivor, "BLPOP k 0.2", "[k x]")
		expect(t, leader, "BLPOP k 0.3", "nil[]")
	})
}

func TestWaitersLeaveWithTheirNode(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, leader, n *cluster.Node){
		"Restarted": func(t *testing.T, _, n *cluster.Node) { n.Restart(t) },
		"Removed": func(t *testing.T, leader, n *cluster.Node) {
			expect(t, leader, "CLUSTER FORGET "+n.Do(t, "CLUSTER", "MYID").Str, "OK")
			cluster.Poll(t, failoverTime, "two voters", func() error { return checkVoters(t, leader, 2) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, victim, other := roles(t, c)
				block(t, victim, "BLPOP k 0")
				next := block(t, other, "BLPOP k 0")
				end(t, leader, victim)
				expect(t, leader, "RPUSH k x", ":1")
				next.receive("[k x]")
			})
		})
	}
}

func checkVoters(t *testing.T, n *cluster.Node, want int) error {
	if r := raftOf(t, n); len(r.Voters) != want {
		return fmt.Errorf("voters %v, non-voters %v", r.Voters, r.Nonvoters)
	}
	return nil
}

// A node is paused until its waiters are dropped and the log is compacted. It then serves them.
func TestWaitersSurviveASnapshotInstall(t *testing.T) {
	simulate(t, 3, "--snapshot-entries 50", func(t *testing.T, c *sim.Cluster) {
		leader, paused, other := roles(t, c)
		first, second, next := block(t, paused, "BLPOP k 0"), block(t, paused, "BLPOP k 0"), block(t, other, "BLPOP k 0")
		paused.Pause(t)
		expect(t, leader, "RPUSH k 0", ":1")
		next.receive("[k 0]")
		repeat(t, leader, 200, "SET filler v", "OK")
		expect(t, leader, "RPUSH k 1 2", ":2")
		paused.Resume(t)
		if got := first.receive("[k ...]").Elems[1].Str + second.receive("[k ...]").Elems[1].Str; got != "12" && got != "21" {
			t.Errorf("the waiters got %s", got)
		}
	})
}
