package servertest_test

import (
	"bufio"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/server/servertest"
)

func scriptClient(t *testing.T, n *servertest.Node) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Addr(), ReadTimeout: time.Minute, MaxRetries: -1})
	t.Cleanup(func() { c.Close() })
	return c
}

func TestScriptsInACluster(t *testing.T) {
	nodes := servertest.StartCluster(t, 3, servertest.WithSetting("groups", "2"), servertest.WithSetting("request-timeout", "50s")).Nodes
	ctx, c, other := t.Context(), scriptClient(t, nodes[1]), scriptClient(t, nodes[2])
	keys := strings.Fields("a b c d e f g h")

	if err := other.ConfigSet(ctx, "script-max-steps", "1000000").Err(); err != nil {
		t.Fatal(err)
	}
	monitor, err := nodes[1].Dial(ctx, "tcp", nodes[1].Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer monitor.Close()
	_ = monitor.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprint(monitor, "MONITOR\r\n")
	lines := bufio.NewScanner(monitor)
	lines.Scan()

	for _, key := range keys {
		c.Eval(ctx, "redis.call('incr', KEYS[1])", []string{key})
		err := c.Eval(ctx, "redis.call('del', KEYS[1]) for i = 1, 1e6 do end", []string{key}).Err()
		if err == nil || !strings.Contains(err.Error(), "script-max-steps") {
			t.Errorf("script over the limit: %v", err)
		}
		for _, reader := range []*redis.Client{c, other} {
			if got := reader.EvalRO(ctx, "return redis.call('get', KEYS[1])", []string{key}); got.Val() != "1" {
				t.Error(got)
			}
		}
	}
	for !strings.HasSuffix(lines.Text(), `[0 lua] "incr" "h"`) {
		if !lines.Scan() {
			t.Fatalf("MONITOR did not show the script's call: %v", lines.Err())
		}
	}
	if got := c.Info(ctx, "commandstats").Val(); !strings.Contains(got, "cmdstat_incr:calls=8,") || !strings.Contains(got, "cmdstat_get:calls=8,") {
		t.Errorf("on the client's node: %s", got)
	}
	if got := other.Info(ctx, "commandstats").Val(); strings.Contains(got, "cmdstat_incr") {
		t.Errorf("on another node: %s", got)
	}

	var found []string
	for cursor := uint64(0); ; {
		page, next, err := c.Scan(ctx, cursor, "", 1).Result()
		if err != nil || next >= 1e14 {
			t.Fatalf("SCAN: cursor %d, %v", next, err)
		}
		if found, cursor = append(found, page...), next; next == 0 {
			break
		}
	}
	if len(found) != len(keys) {
		t.Errorf("SCAN found %q", found)
	}
}
