package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/resp"
	"coordd/server/servertest"
)

// changeFeed is a client's position in CHANGES.
type changeFeed struct {
	t            *testing.T
	what, cursor string
}

func followChanges(t *testing.T, db *redis.Client, what string) *changeFeed {
	f := &changeFeed{t, what, "$"}
	f.take(send(t, db, "CHANGES %s FROM $", what))
	return f
}

// take returns the events of a reply as kind, key, member and value.
func (f *changeFeed) take(cmd *redis.Cmd) (events []string) {
	f.t.Helper()
	reply, err := cmd.Slice()
	must(f.t, err)
	f.cursor = reply[0].(string)
	for _, event := range reply[1].([]any) {
		events = append(events, strings.ReplaceAll(strings.Trim(fmt.Sprint(event.([]any)[1:5]), "[]"), " <nil>", ""))
	}
	return events
}

// want waits for as many events as are expected, and compares them in any order.
func (f *changeFeed) want(db *redis.Client, want ...string) {
	f.t.Helper()
	var got []string
	for len(got) < len(want) {
		events := f.take(send(f.t, db, "CHANGES %s FROM %s BLOCK 30000", f.what, f.cursor))
		if got = append(got, events...); len(events) == 0 {
			break
		}
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		f.t.Errorf("%s: got %q, want %q", f.what, got, want)
	}
}

func TestLeasesAndCursorsSurviveFailoverAndRestart(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{nil, nil}, servertest.WithSetting("snapshot-entries", "10"))
	db, a, b := c.client(0), "svc:"+keyIn(1, 2, "a"), "svc:"+keyIn(2, 2, "b")
	feed, id := followChanges(t, db, "PREFIX svc:"), grant(t, db, hour)
	must(t, send(t, db, "LEASE DO %s SADD %s m", id, a).Err())

	leader := c.leaderOf(1)
	c.Nodes[leader].Kill()
	db = c.client(c.running()[0])
	must(t, send(t, db, "LEASE DO %s SET %s v", id, b).Err())
	for range 30 {
		must(t, send(t, db, "LEASE RENEW %s", id).Err())
	}
	for _, node := range c.running() {
		c.Nodes[node].Kill()
	}
	for _, n := range c.Nodes {
		n.Restart()
	}
	db = c.client(leader)
	feed.want(db, "set "+a+" m", "set "+b+" v")
	expect(t, send(t, db, "LEASE REVOKE %s", id), "OK")
	feed.want(db, "expire "+a+" m", "del "+a, "expire "+b)
}

// The first node hosts only the first group, and the second only the second.
func TestLeasesAndChangesWithoutAReplica(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}})
	db, key := c.client(0), keyIn(2, 2, "k")
	feed := followChanges(t, db, "KEY "+key)
	blocked := sendBlocked(t, db, 1, "CHANGES KEY %s FROM %s BLOCK 0", key, feed.cursor)
	must(t, db.Set(t.Context(), key, "v", 0).Err())
	if events := feed.take(<-blocked); !slices.Equal(events, []string{"set " + key + " v"}) {
		t.Errorf("got %q", events)
	}
	for range 2 { // one lease of each group
		for ttl := int64(200); send(t, db, "LEASE DO %s SET %s leased", grant(t, db, ttl), key).Err() != nil && ttl < hour; {
			ttl *= 2
		}
		feed.want(db, "set "+key+" leased", "expire "+key)
	}
}

func TestChangesFollowKeyPermissions(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	root := c.client(0)
	must(t, send(t, root, "ACL SETUSER ann on >secret ~app:ann:* %%W~app:log +@all").Err())
	ann := connect(t, redis.Options{Addr: c.Nodes[0].Addr(), Username: "ann", Password: "secret"})
	for _, what := range []string{"KEY app:bob:1", "KEY app:log", "PREFIX app:bob", "PREFIX app:l"} {
		expect(t, send(t, ann, "CHANGES %s FROM 0", what), "NOPERM")
	}
	must(t, root.MSet(t.Context(), "app:ann:1", "a", "app:bob:1", "b", "app:log", "c").Err())
	feed := &changeFeed{t, "PREFIX app:", "0"}
	feed.want(ann, "set app:ann:1 a", "synced")

	blocked := sendBlocked(t, ann, 1, "CHANGES PREFIX app: FROM %s COUNT 1 BLOCK 0", feed.cursor)
	for _, key := range []string{"app:bob:1", "app:bob:2", "app:ann:1"} {
		must(t, root.Set(t.Context(), key, "new", 0).Err())
	}
	if events := feed.take(<-blocked); !slices.Equal(events, []string{"set app:ann:1 new"}) {
		t.Errorf("got %q", events)
	}
	blocked = sendBlocked(t, ann, 1, "CHANGES KEY app:ann:1 FROM $ BLOCK 0")
	must(t, send(t, root, "ACL SETUSER ann resetkeys").Err())
	expect(t, <-blocked, "NOPERM")
}

func TestChangesOfScriptsAndLimits(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil}, servertest.WithSetting("script-max-steps", "100000"))
	ctx, db := t.Context(), c.client(0)
	must(t, send(t, db, "CONFIG SET script-max-steps 100000").Err())
	feed, id := followChanges(t, db, "KEY k"), grant(t, db, hour)
	must(t, send(t, db, "LEASE DO %s SET k 1", id).Err())
	if db.Eval(ctx, "redis.call('SET', 'k', 'undone') while true do end", []string{"k"}).Err() == nil {
		t.Fatal("the endless script succeeded")
	}
	must(t, db.Eval(ctx, "redis.call('INCR', 'k') return redis.call('INCR', 'k')", []string{"k"}).Err())
	must(t, send(t, db, "LEASE REVOKE %s", id).Err())
	feed.want(db, "set k 1", "set k 2", "set k 3", "expire k")
	expect(t, db.Eval(ctx, "return redis.call('CHANGES', 'KEY', 'k', 'FROM', 0)", nil), "ERR This Redis command is not allowed")

	must(t, send(t, db, "CONFIG SET changes-max-bytes 1kb").Err())
	for i := range 20 {
		must(t, db.Set(ctx, "k", i, 0).Err())
	}
	expect(t, send(t, db, "CHANGES KEY k FROM %s", feed.cursor), "COMPACTED")
}

func TestBlockedChangesCanBeUnblocked(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	db, single := c.client(0), connect(t, redis.Options{Addr: c.Nodes[0].Addr(), PoolSize: 1, Protocol: 2})
	id := single.ClientID(t.Context()).Val()
	for how, want := range map[string]string{"TIMEOUT": "[c", "ERROR": "UNBLOCKED"} {
		reply := make(chan *redis.Cmd, 1)
		go func() { reply <- send(t, single, "CHANGES KEY k FROM $ BLOCK 0") }()
		testwait.Until(t, "the client to be unblocked", func() bool { return send(t, db, "CLIENT UNBLOCK %d %s", id, how).Val() == int64(1) })
		expect(t, <-reply, want)
	}
}

func TestLargeChangesReplyIsSentBeforeTheNextCommandBlocks(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	must(t, c.client(0).Set(t.Context(), "big", strings.Repeat("x", 70_000), 0).Err())
	conn, err := resp.Dial(t.Context(), c.Nodes[0].Addr())
	must(t, err)
	defer conn.Close()
	conn.Timeout = 30 * time.Second
	must(t, conn.Send("CHANGES", "KEY", "big", "FROM", "0"))
	reply, err := conn.Do("CHANGES", "KEY", "other", "FROM", "$", "BLOCK", "0")
	if err != nil || reply.Size() < 70_000 {
		t.Errorf("got a reply of %d bytes, %v", reply.Size(), err)
	}
}
