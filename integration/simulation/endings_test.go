package simulation

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

// An ending closes connections to a node in good order. It returns when the node has said so, or has stopped.
type ending struct {
	name  string
	flags string
	end   func(t *testing.T, n, other *cluster.Node, conns []*endingConn)
}

type endingConn struct {
	*testConn
	id      int64
	blocked bool
	reading sync.WaitGroup // until a subscriber has seen the end
}

// sendingLast ends each connection with some bytes of its own. A blocked client cannot.
func sendingLast(text string) func(*testing.T, *cluster.Node, *cluster.Node, []*endingConn) {
	return func(t *testing.T, _, _ *cluster.Node, conns []*endingConn) {
		for _, c := range conns {
			err := c.Write([]byte(text))
			if c.blocked || text == "" {
				err = c.CloseWrite()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range conns {
			c.reading.Wait()
		}
	}
}

func awaitExit(t *testing.T, n *cluster.Node) {
	cluster.Poll(t, time.Minute, "the node to stop", func() error {
		if n.Running() {
			return fmt.Errorf("%s runs", n.Name)
		}
		return nil
	})
}

var endings = []ending{
	{name: "HalfClose", end: sendingLast("")},
	{name: "Quit", end: sendingLast("QUIT\r\nINCR behind\r\n")},
	{name: "ProtocolError", end: sendingLast("*x\r\nINCR behind\r\n")},
	{name: "ClientKill", end: func(t *testing.T, n, _ *cluster.Node, conns []*endingConn) {
		admin := connect(t, n)
		for _, c := range conns {
			admin.send(fmt.Sprint("CLIENT KILL ID ", c.id), fmt.Sprint("CLIENT LIST ID ", c.id)).receive(":1", "")
		}
	}},
	{name: "Signal", end: func(t *testing.T, n, _ *cluster.Node, _ []*endingConn) { n.Stop(t) }},
	{name: "Leave", flags: " --leave-on-shutdown yes", end: func(t *testing.T, n, _ *cluster.Node, _ []*endingConn) { n.Stop(t) }},
	{name: "Shutdown", end: func(t *testing.T, n, _ *cluster.Node, _ []*endingConn) {
		admin := connect(t, n).send("INCR before", "SHUTDOWN", "INCR behind")
		admin.receive(":1")
		awaitExit(t, n)
		admin.requireClosed()
	}},
	{name: "Removal", end: func(t *testing.T, n, other *cluster.Node, _ []*endingConn) {
		connect(t, other).ask("CLUSTER REMOVE " + n.Addr)
		awaitExit(t, n)
	}},
	{name: "OwnRemoval", end: func(t *testing.T, n, _ *cluster.Node, _ []*endingConn) {
		id, admin := n.Do(t, "CLUSTER", "MYID").Str, connect(t, n)
		if reply := admin.ask("CLUSTER REMOVE " + id); reply != id {
			t.Errorf("the removal got %s", reply)
		}
		admin.Close()
		awaitExit(t, n)
	}},
}

// slowLink keeps several commands and messages under way at any time.
const slowLink = 10 * time.Millisecond

func TestEveryOrderlyEnding(t *testing.T) {
	for layout, flags := range map[string]string{"OneGroup": "", "ThreeGroups": "--groups 3", "Replicas": "--groups 3 --replicas 3"} {
		for _, role := range []string{"Leader", "Follower"} {
			for _, e := range endings {
				t.Run(layout+"/"+role+"/"+e.name, func(t *testing.T) {
					if layout != "OneGroup" && role == "Leader" {
						short.Skip(t)
					}
					simulate(t, 4, flags+e.flags, func(t *testing.T, c *sim.Cluster) {
						n, other, _ := roles(t, c)
						if role == "Follower" {
							n, other = other, n
						}
						sim.MachineOf(n).ChangeLink(func(l *simnet.Link) { l.Delay = slowLink })
						checkEnding(t, n, other, e)
					})
				})
			}
		}
	}
}

func checkEnding(t *testing.T, n, other *cluster.Node, e ending) {
	var conns []*endingConn
	open := func() *endingConn {
		conn := connect(t, n)
		conns = append(conns, &endingConn{testConn: conn, id: conn.id()})
		return conns[len(conns)-1]
	}
	expect(t, other, "LOCK lock holder 600000", ":...")
	for _, line := range []string{"BLPOP list 0", "LOCK lock me 600000 WAIT 600000"} {
		open().block(line)
		conns[len(conns)-1].blocked = true
	}
	var ended atomic.Bool
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer ended.Store(true)
	channels := keysOfGroups(3)
	for i, channel := range channels {
		subscriber, publisher, writer := open(), connect(t, other), open()
		subscriber.expect([]string{"SUBSCRIBE ", "PSUBSCRIBE ", "SSUBSCRIBE "}[i]+channel, "[...]")
		publish := []string{"PUBLISH ", "PUBLISH ", "SPUBLISH "}[i] + channel
		traffic.Go(func() { checkMessages(subscriber, publisher, publish, &ended) })
		traffic.Go(func() { checkWrites(writer.testConn, connect(t, other), channel) })
	}
	time.Sleep(10 * slowLink) // the traffic gets under way
	e.end(t, n, other, conns)

	admin := connect(t, other)
	admin.send("PUBSUB NUMSUB "+channels[0], "PUBSUB NUMPAT", "PUBSUB SHARDNUMSUB "+channels[2]).receive("[... :0]", ":0", "[... :0]")
	admin.send("RPUSH list x", "LPOP list", "UNLOCK lock holder", "LOCK lock next 1000", "EXISTS behind").receive(":1", "x", ":1", ":...", ":0")
	for _, c := range conns[:2] {
		c.requireClosed()
	}
}

// receiveAll returns the replies until the node closes the connection.
func (c *testConn) receiveAll() (replies []string) {
	for deadline := time.Now().Add(20 * time.Second); ; {
		c.Timeout = max(time.Until(deadline), time.Microsecond)
		reply, err := c.Receive()
		if os.IsTimeout(err) || time.Now().After(deadline) {
			c.t.Errorf("%s: the connection stays open", c.sent)
			return replies
		}
		if err != nil {
			return replies
		}
		replies = append(replies, formatReply(reply))
	}
}

// checkMessages publishes until the end. The subscriber must get the messages that counted it, before any reply to QUIT.
func checkMessages(subscriber *endingConn, publisher *testConn, publish string, ended *atomic.Bool) {
	var counted, received []string
	subscriber.reading.Go(func() {
		for _, reply := range subscriber.receiveAll() {
			if reply == "OK" {
				break
			}
			if fields := strings.Fields(strings.Trim(reply, "[]")); strings.HasSuffix(fields[0], "message") {
				received = append(received, fields[len(fields)-1])
			}
		}
	})
	for i := 0; !ended.Load(); i++ {
		if publisher.ask(fmt.Sprint(publish, " ", i)) == ":1" {
			counted = append(counted, strconv.Itoa(i))
		}
		time.Sleep(slowLink / 4) // its pace
	}
	subscriber.reading.Wait()
	if len(counted) == 0 || !slices.Equal(counted, received) {
		subscriber.t.Errorf("%s: %d messages were counted, and %d received", publish, len(counted), len(received))
	}
}

// checkWrites keeps several writes under way until the connection ends. Exactly those that ran must have a reply.
func checkWrites(writer, reader *testConn, key string) {
	var done atomic.Bool
	var sending sync.WaitGroup
	sending.Go(func() {
		for !done.Load() && writer.Send("INCR", key) == nil {
			time.Sleep(slowLink / 2) // its pace
		}
	})
	replies := slices.DeleteFunc(writer.receiveAll(), func(reply string) bool { return reply[0] != ':' })
	done.Store(true)
	sending.Wait()
	time.Sleep(time.Second) // for a write that is still under way
	if applied := reader.ask("GET " + key); applied != strconv.Itoa(len(replies)) {
		writer.t.Errorf("%s: %s writes were applied, and %d answered", key, applied, len(replies))
	}
}

// What an ending waits for may never come.
func TestEndingsAreBounded(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		first, second := connect(t, n), connect(t, n)
		firstID, secondID := first.id(), second.id()
		requireDuration(t, 0, settleTime, func() {
			first.send(fmt.Sprint("CLIENT KILL ID ", secondID), "QUIT")
			second.send(fmt.Sprint("CLIENT KILL ID ", firstID), "QUIT")
			if len(first.receiveAll())+len(second.receiveAll()) == 0 {
				t.Error("neither of two clients that kill each other got a reply")
			}
		})

		subscriber := subscribe(t, n, "news")
		writer, quitting := connect(t, n), subscribe(t, n, "news")
		loseQuorum(t, c)
		requireDuration(t, 0, time.Second/2, func() { quitting.expect("QUIT", "OK") })
		writer.block("INCR n")
		requireDuration(t, 0, 1500*time.Millisecond, func() {
			connect(t, n).send("CLIENT KILL TYPE normal", "CLIENT LIST TYPE normal").receive("-ERR the command has not reached every node...", "id=...cmd=client|list...")
		})
		writer.requireClosed()
		requireDuration(t, 0, 6*time.Second, func() { n.Stop(t) })
		subscriber.requireClosed()
	})
}
