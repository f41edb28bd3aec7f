package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"coordd/client"
	"coordd/internal/testing/testwait"
)

func TestAMemberFollowsItsHealthCheck(t *testing.T) {
	t.Parallel()
	db := connect(t, start(t, 1).Nodes[0])
	for _, leased := range []bool{false, true} {
		t.Run(fmt.Sprint("leased=", leased), func(t *testing.T) {
			t.Parallel()
			ctx := bounded(t)
			var healthy atomic.Bool
			check := &client.HealthCheck{Interval: 50 * time.Millisecond, Func: func(context.Context) error {
				if !healthy.Load() {
					return errors.New("no database")
				}
				return nil
			}}
			cfg := client.MemberConfig{Weight: 1, Check: check}
			if leased {
				cfg.Lease = must[*client.Lease](t)(client.Grant(ctx, db, client.LeaseConfig{TTL: time.Hour}))
			}
			info := func() string { return fmt.Sprint(db.Do(ctx, "PICKINFO", t.Name(), "FULL").Val()) }
			await := func(parts ...string) {
				t.Helper()
				for _, part := range parts {
					testwait.Until(t, part, func() bool { return strings.Contains(info(), part) })
				}
			}
			member := must[*client.Member](t)(client.NewPool(db, t.Name()).Register(ctx, "a", cfg))
			if !strings.Contains(info(), "state:failed") || !errors.Is(member.Err(), client.ErrLost) {
				t.Fatalf("before it is healthy: %s, %v", info(), member.Err())
			}
			healthy.Store(true)
			await("state:up")
			testwait.Until(t, "its error to end", func() bool { return member.Err() == nil })
			db.Do(ctx, "ZADD", t.Name(), "XX", 5, "a")
			healthy.Store(false)
			await("state:failed", "health check failed: no database")
			healthy.Store(true)
			await("state:up", "weight:5")
			healthy.Store(false)
			await("state:failed")
			err := member.Leave(ctx)
			healthy.Store(true)
			time.Sleep(4 * check.Interval)
			if err != nil || info() != "map[]" {
				t.Errorf("after Leave: %s, %v", info(), err)
			}
		})
	}
}

func TestAMemberThatRecoversSparesItsSuccessor(t *testing.T) {
	t.Parallel()
	ctx, db := bounded(t), connect(t, start(t, 1).Nodes[0])
	var sick atomic.Bool
	check := &client.HealthCheck{Interval: 50 * time.Millisecond, Func: func(context.Context) error {
		if sick.Load() {
			return errors.New("no database")
		}
		return nil
	}}
	pool := client.NewPool(db, "web")
	old := must[*client.Member](t)(pool.Register(ctx, "a", client.MemberConfig{Weight: 1, Check: check}))
	sick.Store(true)
	testwait.Until(t, "its removal", func() bool { return old.Err() != nil })
	successor := must[*client.Member](t)(pool.Register(ctx, "a", client.MemberConfig{Weight: 5}))
	sick.Store(false)
	testwait.Until(t, "its recovery", func() bool { return old.Err() == nil })
	err := old.Leave(ctx)
	if weight := db.ZScore(ctx, "web", "a").Val(); errors.Join(err, successor.Leave(ctx)) != nil || weight != 5 {
		t.Errorf("weight %v, error %v", weight, err)
	}
}
