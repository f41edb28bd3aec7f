package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"coordd/client/internal/failover"
)

// A slow command fills the pools of an application's go-redis client. Renewals and waits for locks
// then go through a spare: a client with the same options. It is the second choice because go-redis
// cannot copy hooks. A Client needs none, since it has a pool for each mode.

const (
	// poolWait is how long a request waits for one of the application's connections.
	poolWait = 50 * time.Millisecond
	// spareIdle is how long an unused spare stays connected.
	spareIdle = time.Second
)

type spareKey struct {
	like *redis.Client
	addr string
	mode failover.Mode
}

// spares is global because the callers' clients have no place for it.
var spares = registry[spareKey, *redis.Client]{discard: func(db *redis.Client) { db.Close() }}

func canHaveSpare(db Doer) bool {
	switch db.(type) {
	case *redis.Client, *redis.ClusterClient, *redis.Ring:
		return true
	}
	return false
}

// doPromptly is doSingle, but turns to a spare if db has no connection to give. Once db is closed
// it fails with redis.ErrClosed.
func doPromptly(ctx context.Context, db Doer, mode failover.Mode, args []any) *redis.Cmd {
	ctx = mode.With(ctx)
	if !canHaveSpare(db) {
		return doSingle(ctx, db, false, args)
	}
	// Unlike a deadline, a cancellation stops go-redis only before it has sent the command.
	queuing, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(poolWait, cancel).Stop()
	cmd := doSingle(queuing, db, mode != failover.Waiting, args)
	err := cmd.Err()
	unsent := errors.Is(err, context.Canceled) || errors.Is(err, redis.ErrPoolTimeout) || errors.Is(err, redis.ErrPoolExhausted)
	// COMMITTED can take longer than the application's ReadTimeout.
	cutShort := mode == failover.Early && errors.Is(err, os.ErrDeadlineExceeded)
	if ctx.Err() == nil && (unsent || cutShort) {
		return doSpare(ctx, db, mode, args)
	}
	reloadSlots(ctx, db, err)
	return cmd
}

// doSpare runs a command on the server that db would choose. It follows MOVED for a Cluster client,
// which cannot reload its slots while its pools are full.
func doSpare(ctx context.Context, db Doer, mode failover.Mode, args []any) *redis.Cmd {
	node, err := nodeFor(ctx, db, fmt.Sprint(args[1]))
	if err != nil {
		return failedCmd(ctx, args, err)
	}
	if wasClosed(node) {
		return failedCmd(ctx, args, redis.ErrClosed)
	}
	cmd := spareKey{node, node.Options().Addr, mode}.do(ctx, args)
	reloadSlots(ctx, db, cmd.Err())
	_, isCluster := db.(*redis.ClusterClient)
	if addr, moved := failover.MovedTo(cmd.Err()); moved && isCluster {
		return spareKey{node, addr, mode}.do(ctx, args)
	}
	return cmd
}

// wasClosed sends nothing. go-redis tells this only to a command, before it looks at the context.
func wasClosed(db *redis.Client) bool {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return db.PoolStats().TotalConns == 0 && errors.Is(db.Ping(ended).Err(), redis.ErrClosed)
}

// nodeFor returns the client that serves a key for db, which can have a spare.
func nodeFor(ctx context.Context, db Doer, key string) (*redis.Client, error) {
	switch db := db.(type) {
	case *redis.ClusterClient:
		return db.MasterForKey(ctx, key)
	case *redis.Ring:
		return db.GetShardClientForKey(key)
	}
	return db.(*redis.Client), nil
}

func (k spareKey) do(ctx context.Context, args []any) *redis.Cmd {
	spare, release := spares.use(k, k.connect)
	defer time.AfterFunc(spareIdle, release)
	return doSingle(ctx, spare, false, args)
}

func (k spareKey) connect() *redis.Client {
	opt := *k.like.Options()
	opt.Addr = k.addr
	opt.MinIdleConns, opt.MaxIdleConns, opt.MaxActiveConns, opt.MaxConcurrentDials = 0, 0, 0, 0
	opt.PipelinePoolSize = -1
	opt.MaxRetries = -1 // the next attempt starts at the application's client, which may be closed by then
	opt.ContextTimeoutEnabled = true
	// Options reports "no timeout" as 0 and "no deadlines" as -1, but NewClient takes -1 and -2.
	if opt.ReadTimeout <= 0 {
		opt.ReadTimeout--
	}
	if opt.WriteTimeout <= 0 {
		opt.WriteTimeout--
	}
	// These have state that belongs to one client.
	opt.PushNotificationProcessor = nil
	opt.ClientSideCache, opt.ClientSideCacheConfig = nil, nil
	opt.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	opt = k.mode.PoolOptions(opt)
	return redis.NewClient(&opt)
}
