package upgrade

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
	"coordd/store"
)

// Releases before 0.3.0 have neither ONCE nor NACK UNTRIED, and the first has no leases.
func TestGoClientWithReleases(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the releases from git history")
	}
	for _, release := range releasesToRun() {
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			n := cluster.Start(t, cluster.Options{Binary: release.Source(t).Build(t), Nodes: 1}).Nodes[0]
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			db, err := client.Dial(ctx, []string{n.Addr}, client.DialConfig{})
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			_, err = db.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Incr(ctx, "n").Err() })
			if got := db.Incr(ctx, "n"); err != nil || got.Val() != 2 {
				t.Errorf("%v after a transaction with error %v", got, err)
			}

			db.ZAdd(ctx, "web", redis.Z{Member: "drained"})
			member, err := client.NewPool(db, "web").Register(ctx, "a", client.MemberConfig{})
			if err != nil || db.ZCard(ctx, "web").Val() != 2 {
				t.Fatalf("Register: %v", err)
			}
			if err := member.Leave(ctx); err != nil || db.ZCard(ctx, "web").Val() != 1 {
				t.Errorf("Leave: %v", err)
			}

			working, stop := context.WithCancel(ctx)
			defer stop()
			q := client.NewQueue(db, "jobs", client.QueueConfig{MaxTries: 1, OnError: func(err error) { t.Error(err) }})
			err = errors.Join(q.Push(ctx, "a"), q.Work(working, 1, func(context.Context, client.Item) error { stop(); return working.Err() }))
			list := "jobs"
			if release.FeatureVersion < store.FeatureV3 { // a plain NACK uses up the try
				list = "{jobs}:dead"
			}
			if n := db.LLen(ctx, list).Val(); err != nil || n != 1 {
				t.Errorf("%d items in %s after the worker stopped: %v", n, list, err)
			}
		})
	}
}
