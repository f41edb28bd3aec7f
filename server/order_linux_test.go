package server_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/resp"
	"coordd/server/servertest"
)

// orderCases are scripts for a subscriber "s" and a publisher "p". ">" sends a pipeline
// without waiting, "<" reads until a reply contains the text, and "=" checks the next
// reply. "#" is a new name in each round. The subscriber is a new connection.
var orderCases = map[string][]string{
	"new connection":   {"s> SUBSCRIBE #", "p> PUBLISH # m", "p= :1", "s< message"},
	"channel":          {"s> PING", "s< PONG", "s> SUBSCRIBE #", "p> PUBLISH # m", "p= :1", "s< message"},
	"pattern":          {"s> PSUBSCRIBE #*", "p> PUBLISH # m", "p= :1", "s< pmessage"},
	"shard":            {"s> SSUBSCRIBE #", "p> SPUBLISH # m", "p= :1", "s< smessage"},
	"several writes":   {"s> SUBSCRIBE a#", "s> PSUBSCRIBE b#", "s> SUBSCRIBE #", "p> PUBLISH # m", "p= :1"},
	"after a write":    {"s> SET # v; SUBSCRIBE #", "p> PUBLISH # m", "p= :1"},
	"queued subscribe": {"s> MULTI; SUBSCRIBE #", "s< QUEUED", "s> EXEC", "p> PUBLISH # m", "p= :1"},
	"queued publish":   {"p> MULTI; PUBLISH # m", "p< QUEUED", "s> SUBSCRIBE #", "p> EXEC", "p= :1"},
	"script":           {"s> SUBSCRIBE #", "p> EVAL return(redis.call('PUBLISH',KEYS[1],1)) 1 #", "p= :1"},
	"numsub":           {"s> SUBSCRIBE #", "p> PUBSUB NUMSUB #", "p= :1"},
	"keyspace event":   {"s> SUBSCRIBE __keyspace@0__:#", "p> SADD # v", "p= :1", "s< subscribe", "p> SREM # v", "p= :1", "s= sadd"},
	"unsubscribe":      {"s> SUBSCRIBE #", "s< :1", "s> UNSUBSCRIBE", "p> PUBLISH # m", "p= :0", "s= unsubscribe"},
	"reset":            {"s> SUBSCRIBE #; PSUBSCRIBE #", "s< :2", "s> RESET", "p> PUBLISH # m", "p= :0"},
	"quit":             {"s> SUBSCRIBE #", "s< :1", "s> QUIT", "p> PUBLISH # m", "p= :0"},
	"disconnect":       {"s> SUBSCRIBE #", "s< :1", "s. close", "p> PUBLISH # m", "p= :0"},
	"early disconnect": {"s> SUBSCRIBE #", "s. close", "p> PUBLISH # m", "p= :0"},
	"late subscribe":   {"p> PUBLISH # m", "s> SUBSCRIBE #", "p= :0"},
	"late unsubscribe": {"s> SUBSCRIBE #", "s< :1", "p> PUBLISH # m", "s> UNSUBSCRIBE", "p= :1", "s= message"},
}

func TestSubscriptionChangesKeepArrivalOrder(t *testing.T) {
	short.Skip(t)
	c := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "2"), servertest.WithSetting("notify-keyspace-events", "Ks"))
	checkOrderCases(t, c, orderCases)
}

// checkOrderCases requires each script to pass many times; without arrival order, about half of the
// rounds miss. A round is repeated only after an election, or if it was slow enough for a stall: a
// node stops waiting for a stalled connection.
func checkOrderCases(t *testing.T, c *servertest.Cluster, cases map[string][]string) {
	const rounds, maxRepeats, stall = 12, 9, 100 * time.Millisecond
	round := 0
	for name, script := range cases {
		for passed, repeats := 0, 0; passed < rounds; {
			round++
			addr := c.Nodes[round%len(c.Nodes)].Addr()
			before, began := raftTerms(t, addr), time.Now()
			failed := playOrderCase(t, addr, script, strconv.Itoa(round)+".")
			if failed == "" {
				passed++
				continue
			}
			took, after := time.Since(began), raftTerms(t, addr)
			t.Logf("%s, round %d, in %v and terms %s to %s: %s", name, round, took, before, after, failed)
			if repeats++; took < stall && before == after || repeats > maxRepeats {
				t.Errorf("%s: out of order", name)
				break
			}
		}
	}
}

// raftTerms returns the terms of a node's groups.
func raftTerms(t *testing.T, addr string) string {
	c, err := resp.Dial(t.Context(), addr)
	must(t, err)
	defer c.Close()
	info, err := c.Do("INFO", "raft")
	must(t, err)
	return strings.Join(regexp.MustCompile(`term=\d+`).FindAllString(info.Str, -1), " ")
}

// playOrderCase describes the first check that fails, or returns "".
func playOrderCase(t *testing.T, addr string, script []string, name string) string {
	conns := map[byte]*resp.Client{}
	for _, who := range []byte("ps") {
		c, err := resp.Dial(t.Context(), addr)
		must(t, err)
		defer c.Close()
		c.Timeout, conns[who] = 10*time.Second, c
	}
	for _, line := range script {
		c, text := conns[line[0]], strings.ReplaceAll(line[3:], "#", name)
		switch line[1] {
		case '.':
			must(t, c.Close())
		case '>':
			for command := range strings.SplitSeq(text, ";") {
				must(t, c.Send(strings.Fields(command)...))
			}
			must(t, c.Flush())
		default:
			for found := false; !found; {
				reply, err := c.Receive()
				if err != nil {
					return line + ": " + err.Error()
				}
				got := string(reply.Append(nil, resp.RESP2))
				if found = strings.Contains(got, text); !found && (line[1] == '=' || reply.IsError()) {
					return line + ": got " + strconv.Quote(got)
				}
			}
		}
	}
	return ""
}
