package simulation

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// layoutTimeout is the request timeout of eachLayout.
const layoutTimeout = 2 * time.Second

// The quorum returns with the first error, so a command that is neither refused nor dropped will run.
func TestMultiplexedCommandsWaitForTheirOwnTimeout(t *testing.T) {
	for name, size := range map[string]int{"Small": 1, "Large": 40_000} {
		t.Run(name, func(t *testing.T) {
			eachLayout(t, func(t *testing.T, c *sim.Cluster) { multiplexThroughOutage(t, c, strings.Repeat("x", size)) })
		})
	}
}

func multiplexThroughOutage(t *testing.T, c *sim.Cluster, value string) {
	const interval = layoutTimeout / 100
	restore, conn := loseQuorum(t, c), connect(t, c.Nodes[0])
	var closed atomic.Bool
	var background sync.WaitGroup
	began := time.Now()
	background.Go(func() {
		for i := 0; !closed.Load() && conn.Send("RPUSH", fmt.Sprint("jobs", i%3), value) == nil; i++ {
			time.Sleep(interval) // the client's pace
		}
	})
	for i := 0; !closed.Load(); i++ {
		reply, err := conn.Receive()
		waited := time.Since(began) - time.Duration(i)*interval
		switch {
		case err != nil:
			closed.Store(true)
			if i == 0 || os.IsTimeout(err) {
				t.Errorf("after %d replies: %v", i, err)
			}
		case !strings.HasPrefix(reply.Str, "CLUSTERDOWN") || waited < layoutTimeout*3/4:
			closed.Store(true)
			t.Errorf("command %d got %s after %v", i, formatReply(reply), waited)
		}
		if i == 0 {
			background.Go(restore)
		}
	}
	background.Wait()
	expect(t, c.Nodes[0], "DBSIZE", ":0")
}

// After a close, clients that send whole pipelines repeat them, and so the writes that ran before the outage.
func TestSlowPipelineFailsWithoutAClose(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		const parts, interval = 9, layoutTimeout / 20
		restore, conn := loseQuorum(t, c), connect(t, c.Nodes[0])
		began := time.Now()
		for range parts {
			conn.send("INCR n", "SET k v")
			time.Sleep(interval) // the client's pace
		}
		var restoring sync.WaitGroup
		for i := range parts {
			conn.receive("-CLUSTERDOWN...", "-CLUSTERDOWN...")
			if waited := time.Since(began) - time.Duration(i)*interval; waited < layoutTimeout*3/4 || waited > layoutTimeout*5/4 {
				t.Errorf("part %d failed after %v", i, waited)
			}
			if i == 0 {
				restoring.Go(restore)
			}
		}
		restoring.Wait()
		conn.expect("DBSIZE", ":0")
	})
}

// Group @b is down. The later commands come with the first, or when it has waited for most of its timeout.
func TestFailureSparesHealthyGroups(t *testing.T) {
	const failed, closed = "-CLUSTERDOWN...", "closed"
	for _, test := range []struct {
		flags, first, later string
		together, late      []string // the replies to the later commands
	}{
		{"", "GET @b", "SET @a 1; GET @a", []string{"OK", "1"}, []string{"OK", "1"}},
		{"", "MGET @a @b", "SET @a 1; GET @a", []string{"OK", "1"}, []string{"OK", "1"}},
		{"", "DBSIZE", "SET @a 1; GET @a", []string{"OK", "1"}, []string{"OK", "1"}},
		{"", "XREAD BLOCK 1 STREAMS @b 0", "SET @a 1", []string{"OK"}, []string{"OK"}},
		{"", "GET @b", "GET @b; SET @a 1", []string{failed, "OK"}, []string{failed, "OK"}},
		{"", "GET @b", "SET @a 1; SET @b 1; SET @a 2", []string{"OK", failed, failed}, []string{"OK", closed}},
		{"", "WATCH @b", "SET @a 2", []string{failed}, []string{closed}},
		{"", "SET @b 1", "SET @a 2", []string{failed}, []string{closed}},
		{"--pipeline-order no", "SET @b 1", "SET @a 1; SET @b 1; PING", []string{"OK", failed, "PONG"}, []string{"OK", closed}},
	} {
		t.Run(test.flags+" "+test.first+" then "+test.later, func(t *testing.T) {
			simulateSpread(t, test.flags+" --request-timeout 2s", func(t *testing.T, first, second, _ *cluster.Node) {
				second.Kill(t)
				time.Sleep(failoverTime) // group 0 may have lost its leader
				for delay, replies := range map[time.Duration][]string{0: test.together, layoutTimeout * 3 / 4: test.late} {
					conn := connect(t, first).send(twoGroupKeys.Replace(test.first))
					time.Sleep(delay) // the first command waits meanwhile
					conn.send(strings.Split(twoGroupKeys.Replace(test.later), "; ")...).receive(failed)
					for _, reply := range replies {
						if reply == closed {
							conn.requireClosed()
						} else {
							conn.receive(reply)
						}
					}
				}
				if value := first.Do(t, "GET", twoGroupKeys.Replace("@a")).Str; value == "2" {
					t.Error("the end of a pipeline ran without its beginning")
				}
			})
		})
	}
}

// A client would resend the transaction on a new connection, which watches nothing.
func TestWatchingConnectionIsNotClosed(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		conn.expect("WATCH k", "OK")
		restore := loseQuorum(t, c)
		conn.send("SET k 1")
		time.Sleep(layoutTimeout * 3 / 4) // the first command waits meanwhile
		conn.send("MULTI", "SET k 2", "EXEC").receive("-CLUSTERDOWN...")
		restore()
		conn.receive("OK", "QUEUED", "-CLUSTERDOWN...")
		conn.expect("GET k", "nil")
	})
}

// If the connection ended within the stream, a client would resend its end without its beginning.
func TestStreamBeforeAPauseFailsAsAWhole(t *testing.T) {
	eachLayout(t, func(t *testing.T, c *sim.Cluster) {
		const commands, interval = 50, layoutTimeout / 200
		restore, conn := loseQuorum(t, c), connect(t, c.Nodes[0])
		for range commands {
			conn.send("INCR n")
			time.Sleep(interval) // the client's pace
		}
		time.Sleep(layoutTimeout / 2) // the pause
		conn.send("INCR late")
		for range commands {
			conn.receive("-CLUSTERDOWN...")
		}
		conn.requireClosed()
		restore()
		expect(t, c.Nodes[0], "DBSIZE", ":0")
	})
}
