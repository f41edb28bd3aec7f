package integration

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// conversation sends a pipeline on a new connection and returns all that comes.
func conversation(t *testing.T, addr, pipeline string) string {
	t.Helper()
	c, err := cluster.Dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var sent []byte
	left := 0
	for command := range strings.SplitSeq(pipeline, "|") {
		sent = cluster.AppendCommand(sent, strings.Fields(command)...)
		left++
	}
	if err := c.Write(sent); err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for {
		r, err := c.Receive()
		if err != nil {
			t.Fatal(err)
		}
		if r.Kind != resp.PushKind {
			if left--; left == 0 {
				c.Send("ECHO", "end") // an error is one of Receive, too
			}
		}
		switch {
		case r.Str == "end":
			return all.String()
		case r.Kind != resp.MapKind: // HELLO tells of versions
			fmt.Fprintln(&all, strings.Join(transcript.Render(r), " "))
		}
	}
}

// What a client changes itself it is told behind the reply to the command, and
// before the next one, as Redis does it.
func TestOwnChangesAsInRedis(t *testing.T) {
	short.Skip(t)
	addrs := []string{cluster.StartRedis(t), cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0].Addr}
	for _, pipeline := range []string{
		"SET k 1",
		"SET k 1|GET k|SET k 2|GET k|SET other 1|GET j|DEL j",
		"MSET k 1 j 2|PING",
		"MULTI|SET k 1|SET j 1|PING|EXEC|SET k 2|GET k",
		"EVAL return{redis.call('set',KEYS[1],'1')} 1 k|PING",
		"SET k 1|FLUSHALL|PING",
		"MULTI|FLUSHALL|SET k 1|EXEC|PING",
		"BLMOVE j k LEFT RIGHT 1|RPUSH j a|BLMOVE j k LEFT RIGHT 1|GET k",
		"CLIENT TRACKING OFF|CLIENT TRACKING ON BCAST|MULTI|SET k 1|SET j 1|SET k 2|EXEC",
		"CLIENT TRACKING OFF|CLIENT TRACKING ON NOLOOP|GET k|SET k 1|SET k 2|PING",
	} {
		var saw [2]string
		for i, addr := range addrs {
			saw[i] = conversation(t, addr, "HELLO 3|FLUSHALL|CLIENT TRACKING ON|GET k|GET j|"+pipeline)
		}
		if saw[0] != saw[1] {
			t.Errorf("%s\nRedis:\n%scoordd:\n%s", pipeline, saw[0], saw[1])
		}
	}
}

// A pool caches on one connection and writes on another. When the write is answered, the
// invalidation is already in the first connection's socket, also at a follower.
func TestInvalidationPrecedesTheReplyToAnotherConnection(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	follower := c.Others(c.Leader(t))[0]
	reader, writer := follower.Dial(t), follower.Dial(t)
	requirePrefix(t, reader, "", "HELLO", "3")
	requirePrefix(t, reader, "OK", "CLIENT", "TRACKING", "ON")
	for i := range 200 {
		requirePrefix(t, reader, "", "GET", "k")
		requirePrefix(t, writer, "OK", "SET", "k", strconv.Itoa(i))
		if !reader.Readable() {
			t.Fatalf("write %d was answered before its invalidation was sent", i)
		}
		if push, err := reader.Receive(); err != nil || push.Kind != resp.PushKind {
			t.Fatalf("got %+v (error: %v), want an invalidation", push, err)
		}
	}
}
