package server_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/commands/core"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
	"coordd/server/standalone"
	"coordd/store"
)

// Items come due all the time. Each step begins with a batch of its own, so that it has some before and after it.
func TestScheduledItemsArePushedOnce(t *testing.T) {
	t.Parallel()
	const lists, perStep = 20, 400
	ctx := t.Context()
	c := startPlaced(t, 3, [][]int{nil})
	var want []string
	backup := t.TempDir()
	for _, step := range []func(){
		func() {
			leader := c.Nodes[c.leaderOf(1)]
			leader.Kill()
			c.leaderOf(1)
			leader.Restart()
		},
		func() { c.reshard(3) },
		func() {
			for _, n := range c.Nodes {
				n.Kill()
			}
			for _, n := range c.Nodes {
				n.Restart()
			}
		},
		func() { c.reshard(2) },
		func() {
			file, err := dumpAll(ctx, c.Nodes[0].Addr())
			must(t, err)
			_, err = standalone.Restore(backup, "wal", file)
			must(t, err)
		},
	} {
		testwait.Until(t, "the cluster to serve", func() bool { return c.client(0).DBSize(ctx).Err() == nil })
		batch := c.client(0).Pipeline()
		for i := range perStep {
			want = append(want, fmt.Sprint(len(want)))
			when := []any{"DELAY", 10 * i}
			if i%3 == 0 {
				when = []any{"AT", time.Now().UnixMilli() + int64(10*i)}
			}
			batch.Do(ctx, append([]any{"SCHEDULE", fmt.Sprint("jobs", i%lists), want[len(want)-1]}, when...)...)
		}
		_, err := batch.Exec(ctx)
		must(t, err)
		step()
	}
	slices.Sort(want)
	restored := connect(t, redis.Options{Dialer: start(t, server.Config{Dir: backup}).Dial})
	for name, db := range map[string]*redis.Client{"cluster": c.client(1), "backup": restored} {
		var got []string
		for i := range lists {
			list := fmt.Sprint("jobs", i)
			testwait.Until(t, "all items to be due", func() bool {
				info, _ := db.Do(ctx, "QUEUEINFO", list).Val().(map[any]any)
				return info != nil && info["scheduled"] == nil
			})
			got = append(got, db.LRange(ctx, list, 0, -1).Val()...)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s: %d items, %d of them different, want %d", name, len(got), len(slices.Compact(got)), len(want))
		}
	}
}

func TestScheduledItemWakesAWorker(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	db := cacheClient(t, servertest.Start(t).Addr())
	must(t, runLine(db, "SCHEDULE jobs tick DELAY 200 EVERY 200").Err())
	for _, line := range []string{"BRPOP jobs 50", "RESERVE jobs w PX 60000 BLOCK 50000"} {
		if got, err := runLine(db, line).Slice(); err != nil || got[1] != "tick" {
			t.Errorf("%s: %v, %v", line, got, err)
		}
	}
}

// Under an evicting policy, the limit applies to this node's data and not to the heap of all tests.
func TestRepeatsPauseAtMaxmemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	ctx := t.Context()
	n := servertest.Start(t, servertest.WithSetting("maxmemory", "1mb"), servertest.WithSetting("maxmemory-policy", "allkeys-lru"))
	db := cacheClient(t, n.Addr())
	must(t, runLine(db, "SCHEDULE once a DELAY 0").Err())
	must(t, db.Do(ctx, "SCHEDULE", "jobs", strings.Repeat("x", 50_000), "DELAY", 0, "EVERY", 10).Err())
	testwait.Until(t, "repeats to pause", func() (paused bool) {
		n.Server().Node().Shards().Group(0).Engine().Inspect(0, func(tx *store.Tx) { paused = core.IsGroupFull(tx) })
		return paused
	})
	testwait.Until(t, "the pause to be counted", func() bool { return cacheStat(t, db, "Stats", "paused_repeats") > 0 })
	wantRefusal(t, runLine(db, "SCHEDULE jobs b DELAY 0").Err(), "OOM")
	must(t, runLine(db, "LOCK job me 1000").Err())
	if kept, err := db.Exists(ctx, "once", "jobs").Result(); kept != 2 {
		t.Errorf("%d of two queues were not evicted: %v", kept, err)
	}
	must(t, db.Del(ctx, "jobs").Err())
	must(t, db.BRPop(ctx, 50*time.Second, "jobs").Err())
}

func TestCalendarSchedulesOnEveryPath(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) { // begins at midnight UTC
		node := servertest.Start(t, servertest.Ephemeral(), servertest.WithSetting("groups", "3"))
		db := connect(t, redis.Options{Dialer: node.Dial, Addr: anyPort, PoolSize: 1})
		token := runLine(db, "LOCK a me 60000").Val()
		play(t, strings.NewReplacer("WHEN", "CRON @daily TZ Asia/Tokyo", "TOKEN", fmt.Sprint(token)).Replace(`
			SCHEDULE q plain WHEN ID j SKIPIFPENDING -> j
			ONCE s 1 0 SCHEDULE q once WHEN -> 9000
			FENCE a TOKEN SCHEDULE q fenced WHEN -> 9000
			MULTI -> OK
			MSET b 1 c 2 d 3 -> QUEUED
			RENAME b e -> QUEUED
			SCHEDULE q crossing WHEN -> QUEUED
			EXEC -> [OK OK 9000
			EVAL return(redis.pcall(unpack(ARGV))) 0 SCHEDULE q x WHEN -> ERR invalid TZ: a script
			EVAL return(redis.pcall(unpack(ARGV))) 0 SCHEDULE r x CRON @daily -> 9000
			SCHEDULE q x CRON @daily TZ Tokyo -> ERR invalid TZ: this node
			SCHEDULE q x CRON daily -> ERR invalid CRON expression
			SCHEDULE q x WHEN EVERY 5 -> ERR CRON cannot
			SCHEDULE q x DELAY 5 TZ UTC -> ERR TZ needs
			SCHEDULE q x DELAY 5 SKIPIFPENDING -> ERR SKIPIFPENDING needs
			SCHEDULESCAN q 0 MATCH j -> [0 [map[cron:@daily every:0 id:j item:plain skip-if-pending:1 ttl:5`), db)
		_, err := client.NewQueue(db, "q", client.QueueConfig{}).Schedule(t.Context(), "go", client.ScheduleConfig{Cron: "@daily", TZ: "Asia/Tokyo", SkipIfPending: true})
		must(t, err)
		time.Sleep(time.Second) // the node registers itself
		must(t, runLine(db, "CLUSTER RESHARD START 1").Err())
		for _, step := range []struct {
			forward time.Duration
			want    string
		}{{15*time.Hour - time.Minute, "0"}, {time.Minute, "5"}, {24 * time.Hour, "8"}} {
			node.FastForward(step.forward)
			expect(t, runLine(db, "LLEN q"), step.want)
		}
	})
}
