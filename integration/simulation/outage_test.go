package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

// outageTime outlasts one request timeout of eachLayout, but not two.
const outageTime = 3500 * time.Millisecond

// loseQuorum pauses all nodes but the first, and returns once that has noticed.
func loseQuorum(t *testing.T, c *sim.Cluster) (restore func()) {
	for _, n := range c.Nodes[1:] {
		n.Pause(t)
	}
	time.Sleep(3 * time.Second) // for an election timeout
	return func() {
		for _, n := range c.Nodes[1:] {
			n.Resume(t)
		}
		time.Sleep(2 * failoverTime) // for leaders, and for any command that is still waiting
	}
}

// unsweptCommands end or change the connection, or stop the node.
var unsweptCommands = []string{
	"quit", "shutdown", "monitor", "multi", "client|pause", "subscribe", "psubscribe", "ssubscribe",
}

// validCalls reach steps that a call with arbitrary arguments does not. Commands of one pipeline are separated by "; ".
var validCalls = []string{
	"CHANGES KEY k FROM 0", "CHANGES PREFIX k FROM $ BLOCK 0", "XREAD BLOCK 0 STREAMS a b c $ $ $", "XREAD BLOCK 0 STREAMS s $",
	"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "BLPOP a b c 0", "BLMOVE a b LEFT LEFT 0", "ONCE s 1 0 BLPOP a b c 0",
	"LOCK l me 1000 WAIT 1000", "LOCK l me 1000 TOKEN 1 EARLY", "LEASE DO 1 LOCK l me 1000 WAIT 1000", "ONCE s 1 0 INCR n",
	"MGET a b c", "MSET a 1 b 2 c 3", "SCAN 0", "LOCKSCAN 0", "EVAL return 0", "SCRIPT LOAD return; SCRIPT LOAD return",
	"MULTI; SET a 1; EXEC", "MULTI; DBSIZE; DBSIZE; EXEC", "MULTI; LEASE DO 1 SET a 1; EXEC", "MULTI; ACL SETUSER u; EXEC",
	"CONFIG SET maxmemory-policy allkeys-lru", "CONFIG SET requirepass secret", "ACL SETUSER u on", "ACL DELUSER u",
	"CLUSTER RESHARD START 5", "CLUSTER REPLICATION-FACTOR 1", "SENTINEL FAILOVER mymaster", "CLUSTER RESHARD PLAN 5",
	"CLUSTER RESHARD STATUS", "GET k; SUBSCRIBE a; PSUBSCRIBE b; SSUBSCRIBE c", "GET k; MONITOR",
}

// everyCommand returns a call of each command in the table, and validCalls.
func everyCommand(t *testing.T, n *cluster.Node) []string {
	conn, calls := connect(t, n), slices.Clone(validCalls)
	for _, name := range conn.expect("COMMAND LIST", "[...]").Elems {
		if slices.Contains(unsweptCommands, name.Str) {
			continue
		}
		arity := int(conn.expect("COMMAND INFO "+name.Str, "[...]").Elems[0].Elems[1].Int)
		args := strings.Split(name.Str, "|")
		for len(args) < max(arity, -arity) {
			args = append(args, "1")
		}
		calls = append(calls, strings.Join(args, " "))
	}
	return calls
}

// Each command comes first in one pipeline, and follows a failed write in another. If it waited for a timeout of
// its own, or its failure went unnoticed, the last write would run once the quorum is back.
func TestEveryCommandSharesAnOutage(t *testing.T) {
	short.Skip(t)
	for name, restart := range map[string]bool{"Running": false, "Restarted": true} {
		t.Run(name, func(t *testing.T) {
			eachLayout(t, func(t *testing.T, c *sim.Cluster) { sweepOutage(t, c, restart) })
		})
	}
}

func sweepOutage(t *testing.T, c *sim.Cluster, restart bool) {
	n := c.Nodes[0]
	calls := everyCommand(t, n)
	restore := loseQuorum(t, c)
	if restart {
		n.Kill(t)
		n.Start(t)
		cluster.Poll(t, time.Minute, "the node to listen", func() error {
			_, err := n.Try("ECHO", "up")
			return err
		})
	}
	var conns []*testConn
	for _, call := range calls {
		for _, first := range []string{"", "SET first 1; "} {
			conns = append(conns, connect(t, n).send(strings.Split(first+call+"; SET last 1", "; ")...))
		}
	}
	// All are read at once, since the reply to CLIENT LIST does not fit in a socket's buffer.
	deadline := time.Now().Add(outageTime)
	var readers sync.WaitGroup
	for _, conn := range conns {
		readers.Go(func() {
			if err := conn.receiveFailure(deadline); err != nil {
				t.Errorf("%s: %v", conn.sent, err)
			}
		})
	}
	readers.Wait()
	time.Sleep(time.Until(deadline))
	if t.Failed() {
		return
	}
	restore()
	expect(t, n, "INFO keyspace", "# Keyspace\r\n")
	expect(t, n, "ACL USERS", "[default]")
	for _, conn := range conns {
		conn.send("SET after 1")
	}
	for _, conn := range conns {
		conn.receive("OK")
	}
}

// receiveFailure reads the replies to the last pipeline. They must arrive in time, and the last must be a failure.
func (c *testConn) receiveFailure(deadline time.Time) error {
	defer func() { c.Timeout = cluster.OpTimeout }()
	var replies []string
	for range strings.SplitSeq(c.sent, "; ") {
		c.Timeout = max(time.Until(deadline), time.Microsecond)
		reply, err := c.Receive()
		if err != nil {
			return fmt.Errorf("still waiting after %.40q", replies)
		}
		replies = append(replies, formatReply(reply))
	}
	if !strings.HasPrefix(replies[len(replies)-1], "-CLUSTERDOWN") {
		return fmt.Errorf("got %.40q", replies)
	}
	return nil
}

// The quorum returns with the first error, so any command that the failure misses will run.
func TestLongPipelineSharesAnOutage(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		const jobs = 100
		restore := loseQuorum(t, c)
		var conns []*testConn
		for _, size := range []int{10, 700, 20_000, 100_000} {
			set := cluster.AppendCommand(nil, "SET", "job", strings.Repeat("x", size))
			pipeline := cluster.AppendCommand(slices.Repeat(set, jobs), "LPUSH", "jobs", "job")
			conn := connect(t, c.Nodes[0])
			conns = append(conns, conn)
			go func() { _ = conn.Write(pipeline) }() // an error leaves replies missing
		}
		for _, conn := range conns {
			conn.receive("-CLUSTERDOWN...")
		}
		restore()
		for _, conn := range conns {
			conn.receive(slices.Repeat([]string{"-CLUSTERDOWN..."}, jobs)...)
			conn.expect("DBSIZE", ":0")
		}
	})
}

// A client that multiplexes one connection always has commands outstanding.
func TestOutageEndsOnABusyConnection(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		const window = 50
		restore, conn := loseQuorum(t, c), connect(t, c.Nodes[0])
		for range window {
			conn.send("INCR n")
			time.Sleep(time.Millisecond) // so that they do not arrive together
		}
		for range window {
			conn.receive("-CLUSTERDOWN...")
			conn.send("ECHO next", "SUBSCRIBE c", "UNSUBSCRIBE c")
		}
		restore()
		for range window {
			conn.receive("next", "[subscribe c :1]", "[unsubscribe c :0]")
		}
		conn.expect("INCR n", ":1")
	})
}

func TestHalfClosedClientOutlastsAPause(t *testing.T) {
	reads := []string{
		"GET k", "HGETALL h", "MGET a b c", "KEYS none", "SCAN 0", "EVAL_RO return 0", "WATCH k", "XREAD STREAMS s 0",
		"CHANGES KEY k FROM 0", "SCRIPT EXISTS 0", "LOCK l me 60000 WAIT 100",
	}
	for name, flags := range map[string]string{"OneGroup": "", "ThreeGroups": "--groups 3", "OneReplica": "--groups 3 --replicas 1"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
				restore := loseQuorum(t, c)
				var conns []*testConn
				for _, read := range reads {
					conn := connect(t, c.Nodes[0]).send(read, "PING", "INCR n")
					if err := conn.CloseWrite(); err != nil {
						t.Fatal(err)
					}
					conns = append(conns, conn)
				}
				time.Sleep(2 * time.Second) // a part of the request timeout
				restore()
				for _, conn := range conns {
					if reply := conn.receive("..."); reply.IsError() {
						t.Errorf("%s: %s", conn.sent, reply.Str)
					}
					conn.receive("PONG", ":...")
					conn.requireClosed()
				}
			})
		})
	}
}

func TestAbandonedReadsFreeTheirConnections(t *testing.T) {
	simulate(t, 3, "--maxclients 40", func(t *testing.T, c *sim.Cluster) {
		n, restore := c.Nodes[0], loseQuorum(t, c)
		killed := connect(t, n)
		id := killed.id()
		killed.send("HGETALL h", "INCR n").requireSilence(time.Second)
		expect(t, n, fmt.Sprint("CLIENT KILL ID ", id), ":1")
		for range 50 {
			conn := connect(t, n)
			conn.send("GET k").requireSilence(100 * time.Millisecond)
			conn.Close()
		}
		restore()
		expect(t, n, "GET n", "nil")
	})
}

func TestUnorderedOutageSparesHealthyGroups(t *testing.T) {
	simulateSpread(t, "--pipeline-order no --request-timeout 2s", func(t *testing.T, first, second, _ *cluster.Node) {
		second.Kill(t)
		time.Sleep(failoverTime) // group 0 may have lost its leader
		slot := ring.SlotOf(twoGroupKeys.Replace("@b"))
		for _, failing := range []string{"SET @b 1", "CHANGES KEY @b FROM 0", fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", slot)} {
			pipeline := twoGroupKeys.Replace(failing + "; CHANGES KEY @a FROM 0; SET @a 1; MULTI; SET @a 2; ACL SETUSER u; EXEC; SUBSCRIBE @a")
			conn := connect(t, first).send(strings.Split(pipeline, "; ")...)
			conn.receive("-CLUSTERDOWN...", "[...]", "OK", "OK", "QUEUED", "QUEUED", "[OK OK]", "[subscribe ...")
		}
	})
}

// A pause blocks the simulated disk while timers run, so the node sees a write that hangs.
func TestAHungWriteStopsItsNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		time.Sleep(5 * time.Second) // the startup proposes entries, and a SET that waits behind one never reaches the disk
		leader, follower, _ := roles(t, c)
		m := sim.MachineOf(leader)
		stop := c.Observe(func(s sim.Step) {
			if s.Machine == m && s.Stage == testhook.Proposed && s.Is("SET") {
				m.Interrupt()
			}
		})
		connect(t, leader).send("SET k 1")
		cluster.Poll(t, time.Minute, "the node to stop", func() error {
			if err := m.Err(); err == nil || !strings.Contains(err.Error(), "the disk is not responding") {
				return fmt.Errorf("exit: %v", err)
			}
			return nil
		})
		stop()
		expect(t, follower, "SET k 2", "OK")
		settle() // for the write, which keeps the directory locked
		leader.Start(t)
		leader.WaitReady(t)
		expect(t, leader, "GET k", "2")
	})
}
