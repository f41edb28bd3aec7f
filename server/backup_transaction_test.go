package server_test

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
	"coordd/store"
)

// With two groups the decider is idle, and the backup must wait. With one, the backup is like those that release
// 0.3.0 took in that case: it has the hold, but not the decider.
func TestBackupBesideATransactionWhoseDeciderHasNoSlots(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const claim = "\x01x\x01\x00\x01\x01k\x00\x00\x00\x00\x00\x00\x00" // of the key k, decided by the second group
	for _, groups := range []string{"1", "2"} {
		t.Run(groups, func(t *testing.T) {
			node := servertest.Start(t, servertest.WithSetting("groups", groups), servertest.WithSetting("request-timeout", "30s"))
			ctx, cluster := t.Context(), node.Server().Node().Shards()
			testwait.Until(t, "feature version 4", func() bool { return node.Server().Node().Raft().FeatureVersion() >= features.V4 })
			if groups == "2" {
				must(t, cacheClient(t, node.Addr()).Do(ctx, "CLUSTER", "RESHARD", "START", 1).Err())
				testwait.Until(t, "one group", func() bool { return cluster.Map().Ring.Groups() == 1 })
			}
			writeSaved(t, cacheClient(t, node.Addr()), "v")
			_, err := cluster.Group(0).Propose(ctx, [][]byte{core.EncodeCommand(nil, 0, []string{"coordd.txn-hold", claim})})
			must(t, err)
			file, err := dumpAll(ctx, node.Addr())
			must(t, err)
			cluster.Group(0).Engine().Inspect(0, func(tx *store.Tx) {
				if tx.Holds().Any() != (groups == "1") {
					t.Errorf("held after the backup: %v", tx.Holds().Any())
				}
			})
			restored := start(t, server.Config{Dir: restoreSaved(t, file), Settings: map[string]string{"raft-log": savedLog}})
			must(t, connect(t, redis.Options{Dialer: restored.Dial}).Set(ctx, "k", "v", 0).Err())
		})
	}
}
