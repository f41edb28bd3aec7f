package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server/servertest"
)

// hugeReserve makes any disk critically low.
const hugeReserve = "1000000000gb"

// expectReplies runs commands and checks how their replies, or errors, begin.
func expectReplies(t *testing.T, db *redis.Client, cases [][2]any) {
	t.Helper()
	for _, c := range cases {
		args, ok := c[0].([]any)
		if !ok {
			for _, word := range strings.Fields(c[0].(string)) {
				args = append(args, word)
			}
		}
		reply, err := db.Do(t.Context(), args...).Result()
		if err != nil {
			reply = err
		}
		if got := fmt.Sprint(reply); !strings.HasPrefix(got, fmt.Sprint(c[1])) {
			t.Errorf("%.100s: %s, want %v", fmt.Sprint(args), got, c[1])
		}
	}
}

func TestLowDiskOfAFollower(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 3, [][]int{nil})
	testwait.Until(t, "feature version 3", func() bool {
		return c.raft(0).FeatureVersion() >= 3 && c.raft(1).FeatureVersion() >= 3 && c.raft(2).FeatureVersion() >= 3
	})
	follower := 0
	if c.Leader() == c.Nodes[0] {
		follower = 1
	}
	low, db := c.client(follower), c.client(2)
	lease, token := runLine(db, "LEASE GRANT 600000").Val(), runLine(db, "LOCK held me 600000").Val()
	must(t, db.Set(ctx, "k", "v", 0).Err())
	must(t, runLine(db, "CHANGES KEY k FROM $").Err())
	known := db.ScriptLoad(ctx, "return 1").Val()
	waiter := make(chan error, 1)
	go func() { waiter <- runLine(c.client(2), "LOCK held next 600000 WAIT 0").Err() }()
	testwait.Until(t, "a waiter", func() bool { return strings.Contains(runLine(db, "LOCKINFO held").String(), "waiting:1") })

	must(t, low.ConfigSet(ctx, "disk-reserve", hugeReserve).Err())
	testwait.Until(t, "DISKFULL", func() bool { return redis.HasErrorPrefix(db.Set(ctx, "k", "v", 0).Err(), "DISKFULL") })
	expectReplies(t, db, [][2]any{
		{"GET k", "v"},
		{"SAVE", "OK"},
		{[]any{"LEASE", "RENEW", lease}, 600000},
		{"LOCK held me 600000 WAIT 1", token},
		{"CHANGES KEY k FROM $", "["},
		{[]any{"SCRIPT", "LOAD", "return 1"}, known},
		{"PUBLISH c small", 0},
		{[]any{"EVAL", "return redis.call('set', 'k', 'w')", 0}, "DISKFULL"},
		{[]any{"EVAL", "redis.call('del', 'k') return redis.call('set', 'k', 'w')", 0}, "DISKFULL"},
		{[]any{"EVAL", "return redis.call('del', 'k')", 0}, 1},
		{[]any{"EVALSHA", redis.NewScript("return redis.call('del', 'k')").Hash(), 0}, "NOSCRIPT"},
		{[]any{"EVAL", "return 1", 0, strings.Repeat("x", 5000)}, "DISKFULL"},
		{[]any{"PUBLISH", "c", strings.Repeat("x", 5000)}, "DISKFULL"},
		{[]any{"SCRIPT", "LOAD", "return 2"}, "DISKFULL"},
		{"LEASE GRANT 1000", "DISKFULL"},
		{"LOCK new me 1000 WAIT 1", "DISKFULL"},
		{"RESERVE q w PX 1000 BLOCK 1", "DISKFULL"},
		{"CHANGES KEY new FROM $", "DISKFULL"},
		{[]any{"LEASE", "REVOKE", lease}, "OK"},
		{"UNLOCK held me", 1},
	})
	must(t, <-waiter)
	if status := runLine(db, "CLUSTER STATUS").String(); strings.Count(status, "is low on disk space") != 1 {
		t.Errorf("status: %s", status)
	}

	must(t, low.ConfigSet(ctx, "disk-reserve", "1mb").Err())
	testwait.Until(t, "writes to resume", func() bool { return db.Set(ctx, "k", "v", 0).Err() == nil })
}

func TestLowDiskAffectsOnlyTheGroupsOfItsNode(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 2, [][]int{{0}, {1}}, servertest.WithSetting("disk-reserve", "1mb"))
	must(t, c.client(0).ConfigSet(ctx, "disk-reserve", hugeReserve).Err())
	for node := range 2 {
		db := c.client(node)
		testwait.Until(t, "DISKFULL", func() bool { return redis.HasErrorPrefix(db.Set(ctx, keyIn(1, 2, "k"), "v", 0).Err(), "DISKFULL") })
		testwait.Until(t, "a write to the other group", func() bool { return db.Set(ctx, keyIn(2, 2, "k"), "v", 0).Err() == nil })
	}
}

func TestShrinkWaitsForDiskSpace(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 2, [][]int{{0}, {1}}, servertest.WithSetting("disk-reserve", "1mb"))
	low, db, moving := c.client(0), c.client(1), keyIn(2, 2, "k")
	must(t, db.Set(ctx, moving, "v", 0).Err())
	must(t, low.ConfigSet(ctx, "disk-reserve", hugeReserve).Err())
	testwait.Until(t, "DISKFULL", func() bool { return redis.HasErrorPrefix(db.Set(ctx, keyIn(1, 2, "k"), "v", 0).Err(), "DISKFULL") })
	must(t, runLine(db, "CLUSTER RESHARD START 1").Err())
	testwait.Until(t, "the move to wait", func() bool {
		if c.groupOf(moving) == 1 {
			t.Fatal("slots moved to a node that is low on disk space")
		}
		return strings.Contains(runLine(db, "CLUSTER RESHARD STATUS").String(), "disk-reserve")
	})
	must(t, low.ConfigSet(ctx, "disk-reserve", "1mb").Err())
	c.reshard(1)
	must(t, db.Get(ctx, moving).Err())
}
