package server_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server/servertest"
)

func TestCurrentCommandsWithSeveralGroups(t *testing.T) {
	node := servertest.Start(t, servertest.WithSetting("groups", "3"), servertest.WithSetting("request-timeout", "1m"))
	c := redis.NewClient(&redis.Options{Addr: node.Addr(), ReadTimeout: time.Minute})
	defer c.Close()
	t.Run("nested", func(t *testing.T) { testNestedCommands(t, c) })
	t.Run("blocking", func(t *testing.T) { testBlockingStreamReads(t, c) })
}

func commandArgs(line string, prefix ...any) []any {
	for _, word := range strings.Fields(line) {
		prefix = append(prefix, word)
	}
	return prefix
}

func testNestedCommands(t *testing.T, c *redis.Client) {
	ctx := t.Context()
	token, err := c.Do(ctx, "LOCK", "{fence}", "owner", 3600000).Int64()
	if err != nil {
		t.Fatal(err)
	}
	for tag, run := range map[string]func(line string) *redis.Cmd{
		"{fence}": func(line string) *redis.Cmd { return c.Do(ctx, commandArgs(line, "FENCE", "{fence}", token)...) },
		"{script}": func(line string) *redis.Cmd {
			return c.Eval(ctx, "return redis.call(unpack(ARGV))", []string{"{script}"}, commandArgs(line)...)
		},
		"{multi}": func(line string) *redis.Cmd {
			tx := c.TxPipeline()
			defer tx.Exec(ctx)
			return tx.Do(ctx, commandArgs(line)...)
		},
	} {
		for _, step := range [][2]string{
			{"MSETEX 2 @a 1 @b 2 EX 3600", "1"}, {"SET @a 5 IFEQ 1", "OK"}, {"INCREX @a", "[6 1]"},
			{"DELEX @a IFEQ 6", "1"}, {"DELIFEQ @b 2", "1"},
			{"HSETEX @h EX 3600 FIELDS 1 f v", "1"}, {"HPERSIST @h FIELDS 1 f", "[1]"}, {"HGETDEL @h FIELDS 1 f", "[v]"},
			{"XADD @s ACKED 1 f v", "1-0"}, {"XGROUP CREATE @s g 0", "OK"},
			{"XNACK @s g FAIL IDS 1 1 FORCE", "1"}, {"XACKDEL @s g IDS 1 1", "[1]"},
		} {
			if cmd := run(strings.ReplaceAll(step[0], "@", tag)); fmt.Sprint(cmd.Val()) != step[1] {
				t.Errorf("%v, want %s", cmd, step[1])
			}
		}
	}
	if cmd := c.Do(ctx, commandArgs("MSETEX 6 a 1 b 1 c 1 d 1 e 1 f 1")...); cmd.Val() != int64(1) {
		t.Errorf("%v, want 1", cmd)
	}
}

func testBlockingStreamReads(t *testing.T, c *redis.Client) {
	ctx := t.Context()
	if err := c.XGroupCreateMkStream(ctx, "s", "g", "$").Err(); err != nil {
		t.Fatal(err)
	}
	const claim = "XREADGROUP CLAIM 3600000 GROUP g c BLOCK 0 STREAMS s >"
	for _, step := range []struct{ read, wake string }{
		{"XREAD BLOCK 0 STREAMS s +", "XADD s 1 f v"},
		{"XREADGROUP GROUP g c BLOCK 0 STREAMS s >", ""},
		{claim, "XNACK s g FAIL IDS 1 1"},
		{claim, "XCLAIM s g d 0 1 IDLE 3599800"}, // idle long enough 200 ms later
	} {
		done := make(chan *redis.Cmd, 1)
		go func() { done <- c.Do(ctx, commandArgs(step.read)...) }()
		if step.wake != "" {
			for !strings.Contains(c.Info(ctx, "clients").Val(), "blocked_clients:1") {
				select {
				case cmd := <-done:
					t.Fatalf("did not block: %v", cmd)
				case <-time.After(5 * time.Millisecond):
				}
			}
			c.Do(ctx, commandArgs(step.wake)...)
		}
		if cmd := <-done; !strings.Contains(fmt.Sprint(cmd.Val()), "1-0 [f v]") {
			t.Fatalf("after %q: %v", step.wake, cmd)
		}
	}
}
