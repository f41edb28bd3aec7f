package servertest_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/server/servertest"
)

func words(line string) (args []any) {
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	return args
}

// do returns the reply to a command, or its error, as text.
func do(db *redis.Client, line string) string {
	reply, err := db.Do(context.Background(), words(line)...).Result()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(reply)
}

func expect(t *testing.T, db *redis.Client, line, pattern string) {
	t.Helper()
	if got := do(db, line); !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("%s: got %q, want %s", line, got, pattern)
	}
}

// expectAhead checks TIME and the clocks of the groups.
func expectAhead(t *testing.T, n *servertest.Node, want time.Duration) {
	t.Helper()
	db := scriptClient(t, n)
	if got := time.Until(db.Time(t.Context()).Val()); got.Round(time.Hour) != want {
		t.Errorf("TIME is %v ahead, want %v", got, want)
	}
	for key := range 12 {
		seconds, err := db.Eval(t.Context(), "return redis.call('TIME')[1]", []string{fmt.Sprint(key)}).Int64()
		if got := time.Until(time.Unix(seconds, 0)); got.Round(time.Hour) != want {
			t.Errorf("the group of key %d is %v ahead, want %v: %v", key, got, want, err)
		}
	}
}

var patient = servertest.WithSetting("request-timeout", "1m")

func TestFastForwardReachesEveryDeadline(t *testing.T) {
	t.Parallel()
	c := servertest.StartCluster(t, 3, patient, servertest.Ephemeral(), servertest.WithSetting("groups", "3"))
	db, other := scriptClient(t, c.Nodes[0]), scriptClient(t, c.Nodes[1])
	cases := []struct{ setup, probe, before, after string }{
		{"SET $k v PX $hour", "EXISTS $k", "^1$", "^0$"},
		{"SET $k v PXAT $at", "EXISTS $k", "^1$", "^0$"},
		{"SET $k v EX 7200", "TTL $k", `^5\d\d\d$`, `^3\d\d\d$`},
		{"HSET $k f v; HPEXPIRE $k $hour FIELDS 1 f", "HLEN $k", "^1$", "^0$"},
		{"HSET $k f v; HPEXPIREAT $k $at FIELDS 1 f", "HLEN $k", "^1$", "^0$"},
		{"SADD $k m; EXPIREMEMBER $k m $hour MS", "SCARD $k", "^1$", "^0$"},
		{"SADD $k m; PEXPIREMEMBERAT $k m $at", "SCARD $k", "^1$", "^0$"},
		{"SADD $k m; PICKMARK $k m DOWN PX $hour", "PICKINFO $k", "state:down", "state:up"},
		{"SADD $k m; PICK $k LEAST PX $hour", "PICKINFO $k", "outstanding:1", "outstanding:0"},
		{"LOCK $k me $hour", "EXISTS $k", "^1$", "^0$"},
		{"LEASE DO $lease SET $k v", "EXISTS $k", "^1$", "^0$"},
		{"LPUSH $k a; RESERVE $k me PX $hour", "LLEN $k", "^0$", "^1$"},
		{"SCHEDULE $k a DELAY $hour", "LLEN $k", "^0$", "^1$"},
		{"SCHEDULE $k a AT $at", "LLEN $k", "^0$", "^1$"},
		{"SCHEDULE $k a DELAY 2400000 EVERY 500000", "LLEN $k", "^0$", "^1$"},
		{"CL.THROTTLE $k 0 1 3600", "CL.THROTTLE $k 0 1 3600", `^\[1 `, `^\[0 `},
		{"XADD $k 1 f v; XGROUP CREATE $k g 0; XREADGROUP GROUP g c STREAMS $k >", "XCLAIM $k g d 3000000 1 JUSTID", `^\[\]`, "1-0"},
	}
	lease, at := do(db, "LEASE GRANT 3600000"), fmt.Sprint(time.Now().Add(59*time.Minute).UnixMilli())
	fill := func(i int, line string) string {
		return strings.NewReplacer("$k", fmt.Sprint("k", i), "$hour", "3600000", "$at", at, "$lease", lease).Replace(line)
	}
	for i, c := range cases {
		for line := range strings.SplitSeq(fill(i, c.setup), ";") {
			if err := db.Do(t.Context(), words(line)...).Err(); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		}
	}
	c.Nodes[2].FastForward(30 * time.Minute)
	for i, c := range cases {
		expect(t, other, fill(i, c.probe), c.before)
	}
	expect(t, db, "DEBUG FAST-FORWARD 1800000", "^OK$")
	for i, c := range cases {
		expect(t, other, fill(i, c.probe), c.after)
	}
}

// Each kind of deadline has more due than one entry handles.
func TestFastForwardLeavesNoBacklog(t *testing.T) {
	t.Parallel()
	n := servertest.Start(t, patient, servertest.Ephemeral(), servertest.WithSetting("groups", "2"))
	ctx, db := t.Context(), scriptClient(t, n)
	pipe := db.Pipeline()
	for range 1500 {
		pipe.Do(ctx, "LEASE", "GRANT", 3600000)
	}
	leases, _ := pipe.Exec(ctx) // a failure makes LEASE DO fail
	for i, lease := range leases {
		pipe.Do(ctx, "LEASE", "DO", lease.(*redis.Cmd).Val(), "SET", fmt.Sprint("{a}leased", i), "v")
	}
	for i := range leases {
		pipe.Set(ctx, fmt.Sprint("{a}", i), "v", time.Hour)
		pipe.Do(ctx, "SCHEDULE", "{a}jobs", strings.Repeat("x", 10_000), "DELAY", 3600000)
	}
	pipe.Do(ctx, "DEBUG", "FAST-FORWARD", 3600000)
	jobs, keys := pipe.LLen(ctx, "{a}jobs"), pipe.DBSize(ctx)
	if _, err := pipe.Exec(ctx); err != nil || jobs.Val() != 1500 || keys.Val() != 1 {
		t.Errorf("%v, %v, %v", jobs, keys, err)
	}
}

func TestFastForwardLasts(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := servertest.StartCluster(t, 3, patient)
	var steps sync.WaitGroup
	for _, n := range c.Nodes {
		db := scriptClient(t, n)
		steps.Go(func() { expect(t, db, "DEBUG FAST-FORWARD 3600000", "^OK$") })
	}
	steps.Wait()
	expect(t, scriptClient(t, c.Leader()), "MSETEX 4 a 1 b 2 c 3 d 4 EX 7200", "^1$")
	killed := c.KillLeader()
	c.FastForward(time.Hour)
	killed.Restart()
	expectAhead(t, killed, 4*time.Hour)

	for _, n := range c.Nodes {
		expect(t, scriptClient(t, n), "SAVE", "^OK$")
	}
	for _, step := range []func(*servertest.Node){(*servertest.Node).Kill, (*servertest.Node).Restart} {
		for _, n := range c.Nodes {
			step(n)
		}
	}
	expectAhead(t, killed, 4*time.Hour)

	db := scriptClient(t, killed)
	expect(t, db, "CLUSTER RESHARD START 2", "^{")
	killed.FastForward(0) // waits for the reshard
	expectAhead(t, killed, 4*time.Hour)
	expect(t, db, "DBSIZE", "^4$")
	c.FastForward(time.Hour)
	expect(t, db, "DBSIZE", "^0$")
}

func TestFastForwardRejectsBadSteps(t *testing.T) {
	t.Parallel()
	n := servertest.Start(t, patient)
	db := scriptClient(t, n)
	for args, want := range map[string]string{"": "wrong number", "1 2": "wrong number", "-1": "non-negative", "1s": "integer", "9223372036854775807": "100 years"} {
		expect(t, db, "DEBUG FAST-FORWARD "+args, want)
	}
	expect(t, db, "DEBUG SLEEP 0", "not allowed")
	expectAhead(t, n, 0)
}

func TestFastForwardUnderSynctest(t *testing.T) { synctest.Test(t, TestSessionExpires) }
