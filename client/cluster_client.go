package client

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/wait"
)

// A redis.ClusterClient keeps using a failed leader for up to a minute unless it is told to look
// for another. This file tells it.

// overdue is how late a reply may be before the leader is suspected, and the time between reloads.
const overdue = 500 * time.Millisecond

// reloadSlots starts a reload in the background after a temporary error.
func reloadSlots(ctx context.Context, db Doer, err error) {
	if cluster, ok := db.(*redis.ClusterClient); ok && ctx.Err() == nil && isTemporary(err) {
		cluster.ReloadState(ctx)
	}
}

// findLeader reloads the slots for as long as a request that may block for a time is overdue,
// so that the next request avoids a frozen leader. The caller calls stop when it has the reply.
func findLeader(db Doer, blocks time.Duration) (stop func()) {
	cluster, ok := db.(*redis.ClusterClient)
	if !ok {
		return func() {}
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		for pause := blocks + overdue; wait.Sleep(ctx, pause); pause = overdue {
			// A reload asks a random node, perhaps the frozen one. Unlike ReloadState, this
			// does not wait for an earlier reload.
			go cluster.ForEachShard(ctx, func(context.Context, *redis.Client) error { return nil })
		}
	}()
	return stop
}
