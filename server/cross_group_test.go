package server_test

import (
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/standalone"
	"coordd/store"
)

func TestBackupHasWholeTransactions(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}, nil})
	db := c.client(0)
	var sets [16][]string // with so many, some transaction is half done at any moment
	var writers sync.WaitGroup
	var stop atomic.Bool
	defer writers.Wait()
	defer stop.Store(true)
	for i := range sets {
		name := fmt.Sprintf("n%d:", i)
		keys := []string{keyIn(1, 3, name), keyIn(2, 3, name), keyIn(3, 3, name)}
		sets[i] = keys
		writers.Go(func() {
			for !stop.Load() {
				if _, err := db.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
					for _, key := range keys {
						p.Incr(t.Context(), key)
					}
					return nil
				}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for _, keys := range sets {
		testwait.Until(t, "a transaction", func() bool { return db.Exists(t.Context(), keys[0]).Val() == 1 })
	}
	file, err := dumpAll(t.Context(), c.Nodes[1].Addr())
	must(t, err)
	stop.Store(true)

	dir := filepath.Join(t.TempDir(), "restored")
	_, err = standalone.Restore(dir, savedLog, file)
	must(t, err)
	restored := start(t, server.Config{Dir: dir, Settings: map[string]string{"request-timeout": "30s", "raft-log": savedLog}})
	after := dial(t, restored)
	for _, keys := range sets {
		counts, err := after.MGet(t.Context(), keys...).Result()
		if err != nil || counts[0] == nil || counts[0] != counts[1] || counts[0] != counts[2] {
			t.Errorf("restored %v, %v", counts, err)
		}
	}
	for r := range restored.Node().Shards().Hosted() {
		r.Engine.Inspect(0, func(tx *store.Tx) {
			if n := tx.On(store.Transactions).Len(); n > 0 || tx.Holds().Any() {
				t.Errorf("group %d has %d keys of transactions", r.ID, n)
			}
		})
	}
}
