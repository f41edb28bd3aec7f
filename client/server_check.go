package client

import (
	"context"
	"runtime"
	"sync"
	"weak"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
	"coordd/internal/minserver"
)

// checkedClients has a weak pointer to each go-redis client whose server is recent enough. The
// callers' clients have no place for that.
var checkedClients sync.Map

// checkServer does for a caller's go-redis client what Dial does for a Client. A wrapper is not
// checked: it may have no identity by which to remember the answer.
func checkServer(ctx context.Context, db Doer) error {
	switch client := db.(type) {
	case *redis.Client:
		return checkServerOnce(ctx, db, client)
	case *redis.ClusterClient:
		return checkServerOnce(ctx, db, client)
	case *redis.Ring:
		return checkServerOnce(ctx, db, client)
	}
	return nil
}

func checkServerOnce[T any](ctx context.Context, db Doer, client *T) error {
	key := weak.Make(client)
	if _, checked := checkedClients.Load(key); checked {
		return nil
	}
	err := minserver.Verdict(db.Do(failover.Idempotent.With(ctx), minserver.Probe).Err())
	if err != nil {
		reloadSlots(ctx, db, err)
		return err
	}
	if _, checked := checkedClients.LoadOrStore(key, nil); !checked {
		runtime.AddCleanup(client, func(key weak.Pointer[T]) { checkedClients.Delete(key) }, key)
	}
	return nil
}
