package server_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestStopAnswersEveryAppliedWrite(t *testing.T) {
	short.Keep(t)
	node := servertest.Start(t)
	for name, stop := range map[string]func(db *redis.Client){
		"Close": func(*redis.Client) {},
		"SHUTDOWN": func(db *redis.Client) {
			db.Shutdown(t.Context())
			<-node.Server().Done()
		},
	} {
		db := connect(t, redis.Options{Addr: node.Addr(), MaxRetries: -1, DialerRetries: 1, PoolSize: 16})
		var answered atomic.Int64
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				for db.Incr(t.Context(), name).Err() == nil {
					answered.Add(1)
				}
			})
		}
		testwait.Until(t, "writes", func() bool { return answered.Load() > 50 })
		stop(db)
		node.Stop()
		clients.Wait()
		node.Restart()
		if applied, err := dial(t, node.Server()).Get(t.Context(), name).Result(); applied != fmt.Sprint(answered.Load()) {
			t.Errorf("%s: %d writes were answered, and %s applied (%v)", name, answered.Load(), applied, err)
		}
	}
}
