package server_test

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/resp"
	"coordd/server"
	"coordd/server/servertest"
)

// pushConn is a RESP3 connection that never reconnects, so a disconnect fails the test.
type pushConn struct {
	t      *testing.T
	conn   net.Conn
	unread []byte
}

func (c *placedCluster) pushConn(node int, commands ...string) *pushConn {
	c.t.Helper()
	conn, err := net.Dial("tcp", c.Nodes[node].Addr())
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	p := &pushConn{t: c.t, conn: conn}
	for _, command := range append([]string{"HELLO 3"}, commands...) {
		p.do(command)
	}
	return p
}

// do sends a command and returns the next reply or push.
func (p *pushConn) do(command string) []string {
	p.t.Helper()
	fmt.Fprintf(p.conn, "%s\r\n", command)
	return p.next()
}

// next returns the strings and integers of the next reply or push.
func (p *pushConn) next() []string {
	p.t.Helper()
	for {
		if reply, n, err := resp.Parse(p.unread); err == nil && n > 0 {
			if p.unread = p.unread[n:]; reply.IsError() {
				p.t.Fatal(reply.Str)
			}
			return pushFields(reply)
		}
		buf := make([]byte, 4096)
		_ = p.conn.SetReadDeadline(time.Now().Add(time.Minute))
		n, err := p.conn.Read(buf)
		if err != nil {
			p.t.Fatal(err)
		}
		p.unread = append(p.unread, buf[:n]...)
	}
}

func pushFields(r resp.Reply) (fields []string) {
	for _, e := range r.Elems {
		fields = append(fields, pushFields(e)...)
	}
	if r.Kind == resp.IntKind {
		return []string{fmt.Sprint(r.Int)}
	}
	if r.Str != "" {
		return []string{r.Str}
	}
	return fields
}

func (p *pushConn) expect(suffix string) {
	p.t.Helper()
	if got := strings.Join(p.next(), " "); !strings.HasSuffix(got, suffix) {
		p.t.Fatalf("received %q, want %q", got, suffix)
	}
}

// publishRound sends n on a channel and on the shard channel of that name, and causes one
// keyspace event. Each node has a subscriber of either channel, and one of a pattern.
func publishRound(t *testing.T, db *redis.Client, name string, n int, nodes int64) {
	ctx, pipe := t.Context(), db.Pipeline()
	args := []any{"PUBLISH", name, n}
	switch n % 3 {
	case 1:
		pipe = db.TxPipeline()
	case 2:
		args = []any{"EVAL", "return redis.call('publish', KEYS[1], ARGV[1])", 1, name, n}
	}
	plain, sharded := pipe.Do(ctx, args...), pipe.SPublish(ctx, name, n)
	pipe.Incr(ctx, name)
	if _, err := pipe.Exec(ctx); err != nil || plain.Val() != 2*nodes || sharded.Val() != nodes {
		t.Errorf("%v; %v; %v", plain, sharded, err)
	}
}

// expectRounds reads what publishRound caused.
func (p *pushConn) expectRounds(total int) {
	p.t.Helper()
	seen := map[string]int{}
	for range 4 * total {
		push := p.next()
		name, payload := push[len(push)-2], push[len(push)-1]
		name, isEvent := strings.CutPrefix(name, "__keyspace@0__:")
		if isEvent != (seen[name]%4 == 3) || !isEvent && payload != strconv.Itoa(seen[name]/4) {
			p.t.Fatalf("received %q in round %d", push, seen[name]/4)
		}
		seen[name]++
	}
	if got := p.do("PING"); got[0] != "PONG" {
		p.t.Fatalf("received %q after the last message", got)
	}
}

func TestSubscribersFollowSlotsAndReplicas(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}}, servertest.WithSetting("notify-keyspace-events", "K$"))
	names := []string{keyIn(1, 3, "c"), keyIn(2, 3, "c"), keyIn(3, 3, "c")}
	var subscribers []*pushConn
	for node := range c.Nodes {
		commands := []string{"PSUBSCRIBE {*"}
		for _, name := range names {
			commands = append(commands, "SUBSCRIBE "+name, "SSUBSCRIBE "+name, "SUBSCRIBE __keyspace@0__:"+name)
		}
		subscribers = append(subscribers, c.pushConn(node, commands...))
	}
	var publishers sync.WaitGroup
	var rounds atomic.Int64
	var stopped atomic.Bool
	stop := func() { stopped.Store(true); publishers.Wait() }
	defer stop()
	clients := []*redis.Client{c.client(0), c.client(1), c.client(2)}
	for _, name := range names {
		publishers.Go(func() {
			for n := 0; !stopped.Load() && !t.Failed(); n++ {
				db := clients[n/3%3]
				publishRound(t, db, name, n, 3)
				rounds.Add(1)
				counts, channels := db.PubSubNumSub(t.Context(), names...), db.PubSubChannels(t.Context(), "*")
				if counts.Val()[name] != 3 || len(channels.Val()) != 2*len(names) {
					t.Errorf("%v; %v", counts, channels)
				}
			}
		})
	}
	c.place(2, 1)
	c.reshard(3)
	c.place(2, 2)
	c.reshard(1)
	stop()
	for _, s := range subscribers {
		s.expectRounds(int(rounds.Load()))
	}
}

// The start is held at a warning that follows the opening of Raft.
func TestStartingLeaderRecordsKeyspaceEvents(t *testing.T) {
	t.Parallel()
	var db *redis.Client
	hook := logHook(func(r slog.Record) {
		if strings.Contains(r.Message, "Redis RDB file") {
			must(t, db.Set(t.Context(), "during", 1, 0).Err())
		}
	})
	c := startPlaced(t, 3, [][]int{{0}}, servertest.WithSetting("notify-keyspace-events", "E$"), func(cfg *server.Config) { cfg.Logger = slog.New(hook) })
	db = c.client(1)
	events := c.pushConn(1, "PSUBSCRIBE __keyevent*")
	must(t, os.WriteFile(filepath.Join(c.Nodes[0].Dir(), "dump.rdb"), nil, 0o600))
	c.Nodes[0].Kill()
	c.Nodes[0].Restart()
	must(t, db.Set(t.Context(), "after", 1, 0).Err())
	events.expect("set during")
	events.expect("set after")
}

// expectInvalidation also accepts a flush, which a stalled group may cause.
func (p *pushConn) expectInvalidation(key string) {
	p.t.Helper()
	if push := p.next(); push[0] != "invalidate" || len(push) > 1 && push[1] != key {
		p.t.Fatalf("received %q, want an invalidation of %s", push, key)
	}
}

// call sends a command and returns the keys invalidated before its reply.
func (p *pushConn) call(command string) (invalidated []string) {
	p.t.Helper()
	got := p.do(command)
	for ; got[0] == "invalidate"; got = p.next() {
		invalidated = append(invalidated, got[1:]...)
	}
	return invalidated
}

func TestCachesFollowSlotsAndReplicas(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}})
	key, own, writer := keyIn(2, 2, "cached"), keyIn(2, 2, "own"), c.client(0)
	writer.Incr(t.Context(), key)
	target := c.pushConn(2)
	plain, optIn := c.pushConn(2, "CLIENT TRACKING ON"), c.pushConn(2, "CLIENT TRACKING ON OPTIN")
	redirects := c.pushConn(2, "CLIENT TRACKING ON REDIRECT "+target.do("CLIENT ID")[0])
	broadcast := c.pushConn(2, "CLIENT TRACKING ON BCAST PREFIX "+key)
	noLoop := c.pushConn(2, "CLIENT TRACKING ON BCAST NOLOOP PREFIX "+own)
	for _, change := range []func(){
		func() { c.place(2, 1) },
		func() { c.reshard(2) },
		func() { c.place(2, 2) },
		func() { c.place(2, 1) },
		func() { c.reshard(1) },
	} {
		optIn.call("CLIENT CACHING YES")
		for _, reader := range []*pushConn{plain, optIn, redirects} {
			reader.call("GET " + key)
		}
		change()
		writer.Incr(t.Context(), key)
		for _, told := range []*pushConn{plain, optIn, target, broadcast} {
			told.expectInvalidation(key)
		}
		for _, command := range []string{"INCR " + own, "PING"} {
			if invalidated := noLoop.call(command); len(invalidated) > 0 {
				t.Fatalf("NOLOOP was told of %q", invalidated)
			}
		}
	}
}

func TestPushesWithoutAReplicaBesideADeadGroup(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}, {1}}, servertest.WithSetting("notify-keyspace-events", "Exm"))
	key, db, ctx := keyIn(2, 2, "k"), c.client(2), t.Context()
	events := c.pushConn(2, "PSUBSCRIBE __keyevent*")
	c.Nodes[0].Kill()
	db.Get(ctx, key)
	events.expect("keymiss " + key)
	db.Set(ctx, key, 1, time.Millisecond)
	events.expect("expired " + key)

	subscriber := c.pushConn(2, "SUBSCRIBE +switch-master", "MULTI", "SUBSCRIBE "+key, "PUBLISH "+key+" first", "EXEC")
	subscriber.expect("first")
	cache, monitor := c.pushConn(2, "CLIENT TRACKING ON BCAST"), c.pushConn(2, "MONITOR")
	script := "redis.call('incr', KEYS[1]) return redis.call('publish', KEYS[1], 'second')"
	if reply := db.Eval(ctx, script, []string{key}); reply.Val() != int64(1) {
		t.Fatal(reply)
	}
	subscriber.expect("second")
	cache.expectInvalidation(key)
	monitor.next()
	monitor.expect(`lua] "incr" "` + key + `"`)
}
