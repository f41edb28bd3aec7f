package simulation

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/load"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	// settleTime is enough for a healthy cluster to commit a few entries and apply them everywhere.
	settleTime = 50 * time.Millisecond
	// failoverTime is enough to elect a leader with the default timeouts, even after split votes.
	failoverTime = 5 * time.Second
)

func settle() { time.Sleep(settleTime) }

// simulate runs a test on a new cluster that has reached its feature version and placed its replicas.
func simulate(t *testing.T, nodes int, flags string, test func(*testing.T, *sim.Cluster)) {
	t.Helper()
	sim.Start(t, cluster.Options{Nodes: nodes, Args: strings.Fields(flags)}, func(t *testing.T, c *sim.Cluster) {
		if !strings.Contains(flags, "--max-feature-version") {
			c.WaitUpgraded(t)
		}
		if _, count, placed := strings.Cut(flags, "--replicas "); placed {
			c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: nodes, Replicas: int(count[0] - '0')})
		}
		test(t, c)
	})
}

// eachGrouping runs a test on three nodes with one group, with three, and with one replica of each of three.
func eachGrouping(t *testing.T, test func(*testing.T, *sim.Cluster)) {
	t.Run("OneGroup", func(t *testing.T) { simulate(t, 3, "", test) })
	t.Run("ThreeGroups", func(t *testing.T) {
		short.Skip(t)
		simulate(t, 3, "--groups 3", test)
	})
	t.Run("OneReplica", func(t *testing.T) { simulate(t, 3, "--groups 3 --replicas 1", test) })
}

// roles returns the leader of three nodes, and its followers.
func roles(t *testing.T, c *sim.Cluster) (leader, first, second *cluster.Node) {
	t.Helper()
	leader = c.Leader(t)
	return leader, c.Others(leader)[0], c.Others(leader)[1]
}

// nodeWithoutReplica returns a node that does not host the first group.
func nodeWithoutReplica(t *testing.T, c *sim.Cluster) *cluster.Node {
	t.Helper()
	for _, n := range c.Nodes {
		if r, err := n.Raft(1); err != nil || r.Role != "leader" && r.Role != "follower" {
			return n
		}
	}
	t.Fatal("every node hosts the first group")
	return nil
}

// reshardTo changes the number of groups of a cluster with one replica of each, and waits for the end.
func reshardTo(t *testing.T, c *sim.Cluster, groups int) {
	t.Helper()
	c.Nodes[0].Do(t, "CLUSTER", "RESHARD", "START", fmt.Sprint(groups))
	c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: len(c.Nodes), Replicas: 1, Groups: groups})
	cluster.Poll(t, failoverTime, "the reshard to end", func() error { // which is one entry after its last move
		plan, err := c.Nodes[0].Reshard("STATUS")
		if err == nil && plan.Running() {
			return fmt.Errorf("%+v", plan)
		}
		return err
	})
}

var keysOfGroups = load.KeysOfGroups

var argumentPattern = regexp.MustCompile(`"[^"]*"|\S+`)

// splitCommand splits a line at spaces outside double quotes.
func splitCommand(line string) []string {
	args := argumentPattern.FindAllString(line, -1)
	for i, arg := range args {
		args[i] = strings.Trim(arg, `"`)
	}
	return args
}

// formatReply writes a reply on one line: text, :1, -ERR text, nil, nil[], [a b], or >[a b] for a push.
func formatReply(r resp.Reply) string {
	switch r.Kind {
	case resp.IntKind:
		return fmt.Sprint(":", r.Int)
	case resp.ErrorKind:
		return "-" + r.Str
	case resp.NullKind:
		return "nil"
	case resp.NullArrayKind:
		return "nil[]"
	case resp.ArrayKind, resp.SetKind, resp.MapKind, resp.PushKind:
		elems := make([]string, len(r.Elems))
		for i, e := range r.Elems {
			elems[i] = formatReply(e)
		}
		if r.Kind == resp.PushKind {
			return ">[" + strings.Join(elems, " ") + "]"
		}
		return "[" + strings.Join(elems, " ") + "]"
	}
	return r.Str
}

// replyMatches compares a formatted reply with a pattern, in which "..." stands for any text.
func replyMatches(got, pattern string) bool {
	if !strings.Contains(pattern, "...") {
		return got == pattern
	}
	return regexp.MustCompile("(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\.\.\.`, ".*") + "$").MatchString(got)
}

// A testConn is a connection whose methods end the test if they fail. They take commands as
// lines for splitCommand, and replies as patterns for replyMatches.
type testConn struct {
	*cluster.Client
	t    *testing.T
	node *cluster.Node
	sent string // the last commands, for messages
}

func connect(t *testing.T, n *cluster.Node) *testConn {
	t.Helper()
	return &testConn{Client: n.Dial(t), t: t, node: n}
}

// send writes commands as one pipeline.
func (c *testConn) send(lines ...string) *testConn {
	c.t.Helper()
	var pipeline []byte
	for _, line := range lines {
		pipeline = cluster.AppendCommand(pipeline, splitCommand(line)...)
	}
	if c.sent = strings.Join(lines, "; "); c.Write(pipeline) != nil {
		c.t.Fatalf("%s: cannot send %.200s", c.node.Name, c.sent)
	}
	return c
}

// receive reads one reply for each pattern, and returns the last.
func (c *testConn) receive(patterns ...string) (reply resp.Reply) {
	c.t.Helper()
	for _, want := range patterns {
		var err error
		if reply, err = c.Receive(); err != nil || !replyMatches(formatReply(reply), want) {
			c.t.Fatalf("%s: %.200s: got %q (error: %v), want %q", c.node.Name, c.sent, formatReply(reply), err, want)
		}
	}
	return reply
}

func (c *testConn) expect(line string, patterns ...string) resp.Reply {
	c.t.Helper()
	return c.send(line).receive(patterns...)
}

func (c *testConn) id() int64 {
	c.t.Helper()
	return c.expect("CLIENT ID", ":...").Int
}

// block sends a command, which must not be answered yet.
func (c *testConn) block(line string) *testConn {
	c.t.Helper()
	c.send(line).requireSilence(settleTime)
	return c
}

// requireSilence checks that the connection stays open for d, and that nothing arrives.
func (c *testConn) requireSilence(d time.Duration) {
	c.t.Helper()
	c.Timeout = d
	if reply, err := c.Receive(); !os.IsTimeout(err) {
		c.t.Fatalf("%s: %s: got %q (error: %v), want nothing for %v", c.node.Name, c.sent, formatReply(reply), err, d)
	}
	c.Timeout = cluster.OpTimeout
}

// requireClosed checks that the node closes the connection without sending anything more.
func (c *testConn) requireClosed() {
	c.t.Helper()
	c.Timeout = settleTime
	if reply, err := c.Receive(); err == nil || os.IsTimeout(err) {
		c.t.Fatalf("%s: %s: got %q (error: %v), want a closed connection", c.node.Name, c.sent, formatReply(reply), err)
	}
}

// expect checks the reply to a command on a connection of its own.
func expect(t *testing.T, n *cluster.Node, line, pattern string) resp.Reply {
	t.Helper()
	c := connect(t, n)
	defer c.Close()
	return c.expect(line, pattern)
}

// playLines sends lines of the form "command -> pattern" on the connections in turn.
func playLines(lines string, conns ...*testConn) {
	conns[0].t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(lines), "\n") {
		command, pattern, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		conns[i%len(conns)].expect(command, pattern)
	}
}

// repeat sends a command several times, each in its own log entry.
func repeat(t *testing.T, n *cluster.Node, times int, line, pattern string) {
	t.Helper()
	c := connect(t, n)
	for range times {
		c.expect(line, pattern)
	}
}

// block sends a command on a new connection, which must not be answered yet.
func block(t *testing.T, n *cluster.Node, line string) *testConn {
	t.Helper()
	return connect(t, n).block(line)
}

func subscribe(t *testing.T, n *cluster.Node, channels ...string) *testConn {
	t.Helper()
	c := connect(t, n)
	for i, channel := range channels {
		c.expect("SUBSCRIBE "+channel, fmt.Sprintf("[subscribe %s :%d]", channel, i+1))
	}
	return c
}

// requireDuration checks how long f takes.
func requireDuration(t *testing.T, least, most time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took < least || took > most {
		t.Errorf("took %v, want %v to %v", took, least, most)
	}
}

func raftOf(t *testing.T, n *cluster.Node) cluster.Raft {
	t.Helper()
	r, err := n.Raft(1)
	if err != nil {
		t.Fatal(err)
	}
	return r
}
