package server_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/resp"
	"coordd/server/servertest"
)

func TestFurtherSubscriptionsAreRefusedBeyondTheReserve(t *testing.T) {
	t.Parallel()
	ctx, node := t.Context(), servertest.Start(t)
	db := cacheClient(t, node.Addr())
	testwait.Until(t, "feature version 3", func() bool { return node.Server().Node().Raft().FeatureVersion() >= 3 })
	conn, err := resp.Dial(ctx, node.Addr())
	must(t, err)
	defer conn.Close()
	conn.Timeout = time.Minute
	expect := func(line, want string) {
		t.Helper()
		reply, err := conn.Do(strings.Fields(line)...)
		must(t, err)
		got := reply.Str
		if len(reply.Elems) > 0 {
			got = reply.Elems[0].Str
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	lockRefused := func() bool { return redis.HasErrorPrefix(runLine(db, "LOCK probe me 1").Err(), "OOM") }
	for i := range 40 { // far more than the reserve, before there is a limit
		must(t, db.Do(ctx, "LOCK", fmt.Sprint(i, strings.Repeat("x", 100_000)), "me", 600000).Err())
	}
	must(t, db.ConfigSet(ctx, "maxmemory", "1").Err())
	testwait.Until(t, "the reserve to be full", lockRefused)

	const oom = "OOM command not allowed when leases, locks"
	expect("SUBSCRIBE"+strings.Repeat(" channel", 1000), oom)
	expect("SUBSCRIBE first", "subscribe")
	for _, line := range []string{"SUBSCRIBE second", "PSUBSCRIBE s*", "SSUBSCRIBE second"} {
		expect(line, oom)
	}
	expect("PING", "pong")
	expect("UNSUBSCRIBE first", "unsubscribe")
	expect("PSUBSCRIBE f*", "psubscribe")
	expect("SUBSCRIBE second", oom)

	must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
	testwait.Until(t, "the reserve to be lifted", func() bool { return !lockRefused() })
	expect("SUBSCRIBE second", "subscribe")
}
