package servertest_test

import (
	"bufio"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server/servertest"
)

func startPatientCluster(t *testing.T, size int) []*servertest.Node {
	return servertest.StartCluster(t, size,
		servertest.WithSetting("request-timeout", "50s"), servertest.WithSetting("enable-debug-command", "yes")).Nodes
}

// sendInline sends a command on a new connection and returns the lines that come back.
func sendInline(t *testing.T, n *servertest.Node, command string) *bufio.Scanner {
	t.Helper()
	conn, err := n.Dial(t.Context(), "tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(conn, command, "\r\n")
	return bufio.NewScanner(conn)
}

// awaitBlocked returns INFO clients once n clients are blocked.
func awaitBlocked(t *testing.T, c *redis.Client, n int) string {
	t.Helper()
	for start := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		if strings.Contains(c.Info(t.Context(), "clients").Val(), fmt.Sprintf("blocked_clients:%d\r", n)) {
			return c.Info(t.Context(), "clients").Val()
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("blocked_clients never reached %d", n)
		}
	}
}

func TestWritePauseAdmitsReadOnlyScripts(t *testing.T) {
	node := startPatientCluster(t, 1)[0]
	ctx, c := t.Context(), scriptClient(t, node)
	const source = "#!lua flags=no-writes\nreturn 1"
	for _, args := range [][]any{
		{"FUNCTION", "LOAD", `#!lua name=lib
			redis.register_function('writer', function() return 1 end)
			redis.register_function{function_name='reader', callback=function() return 1 end, flags={'no-writes'}}`},
		{"CLIENT", "PAUSE", 50_000, "WRITE"},
		{"SCRIPT", "FLUSH"}, {"SCRIPT", "LOAD", source}, {"SCRIPT", "LOAD", "return 1"},
		{"EVALSHA", redis.NewScript(source).Hash(), 0}, {"EVAL", source, 0}, {"FCALL", "reader", 0},
	} {
		if err := c.Do(ctx, args...).Err(); err != nil {
			t.Fatalf("%v: %v", args, err)
		}
	}
	tx := c.TxPipeline()
	tx.Eval(ctx, source, nil)
	if _, err := tx.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	// These block only if the commands above did not wait for the pause to end.
	sendInline(t, node, `EVAL "#!lua\nreturn 1" 0`)
	sendInline(t, node, "EVALSHA "+redis.NewScript("return 1").Hash()+" 0")
	sendInline(t, node, "FCALL writer 0")
	awaitBlocked(t, c, 3)
	c.ClientUnpause(ctx)
}

func TestMonitorShowsScriptCallsBeforeNextCommand(t *testing.T) {
	for _, node := range startPatientCluster(t, 3) {
		c, lines := scriptClient(t, node), sendInline(t, node, "MONITOR")
		lines.Scan()
		for range 10 {
			err := c.Eval(t.Context(), "return redis.call('incr', 'n')", nil).Err()
			c.Echo(t.Context(), "next")
			shown := false
			for lines.Scan() && !strings.HasSuffix(lines.Text(), `"next"`) {
				shown = shown || strings.Contains(lines.Text(), "[0 lua]")
			}
			if err == nil && !shown {
				t.Fatal("MONITOR showed the next command before the script's call")
			}
		}
	}
}

func TestInfoCountsBlockingKeys(t *testing.T) {
	node := startPatientCluster(t, 1)[0]
	for _, command := range []string{
		"BLPOP a b 0", "BLMOVE a destination LEFT LEFT 0", "SELECT 1\r\nBLPOP a 0",
		"XGROUP CREATE s g 0 MKSTREAM\r\nXREADGROUP GROUP g c BLOCK 0 STREAMS s >",
	} {
		sendInline(t, node, command)
	}
	if got := awaitBlocked(t, scriptClient(t, node), 4); !strings.Contains(got, "total_blocking_keys:4\r\ntotal_blocking_keys_on_nokey:1\r") {
		t.Error(got)
	}
}

func TestDebugObjectReportsIdleTime(t *testing.T) {
	ctx, c := t.Context(), scriptClient(t, startPatientCluster(t, 1)[0])
	c.Set(ctx, "a", "v", 0)
	c.Do(ctx, "RESTORE", "b", 0, c.Dump(ctx, "a").Val(), "IDLETIME", 5500)
	if got := c.DebugObject(ctx, "b"); !regexp.MustCompile(`lru_seconds_idle:5\d{3}$`).MatchString(got.Val()) {
		t.Error(got)
	}
}

func TestPongFollowsEarlierPushes(t *testing.T) {
	for _, node := range startPatientCluster(t, 3) {
		ctx, c := t.Context(), scriptClient(t, node)
		sub := c.Subscribe(ctx, "news")
		if _, err := sub.Receive(ctx); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			if c.Publish(ctx, "news", "m").Val() == 0 { // an election interfered
				break
			}
			start := time.Now()
			_ = sub.Ping(ctx)
			first, _ := sub.ReceiveTimeout(ctx, time.Minute)
			// A stalled node may give up on the order, but not quickly.
			if _, pong := first.(*redis.Pong); pong && time.Since(start) < 200*time.Millisecond {
				t.Fatal("PONG overtook a message that was already acknowledged")
			}
			_, _ = sub.ReceiveTimeout(ctx, time.Minute)
		}
		sub.Close()
	}
}
