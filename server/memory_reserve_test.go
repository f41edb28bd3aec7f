package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

// Each kind of coordination state is accepted on a full node, but not without end.
func TestCoordinationReserve(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	long := func(i int) string { return fmt.Sprint(i, strings.Repeat("x", 4000)) }
	kinds := map[string]func(i int, lease any) []any{
		"lease":      func(i int, _ any) []any { return []any{"LEASE", "GRANT", 600000, "NAME", long(i)[:250]} },
		"lock":       func(i int, _ any) []any { return []any{"LOCK", long(i), "me", 600000} },
		"ticket":     func(int, any) []any { return []any{"PICK", "pool", "LEAST", "PX", 600000, "COUNT", 8} },
		"script":     func(i int, _ any) []any { return []any{"SCRIPT", "LOAD", "return 1 --" + long(i)} },
		"watch":      func(i int, _ any) []any { return []any{"CHANGES", "KEY", long(i), "FROM", "$"} },
		"attachment": func(i int, lease any) []any { return []any{"LEASE", "DO", lease, "SET", i, long(i)} },
	}
	for kind, command := range kinds {
		// Even an empty node is above a limit of 1, so noeviction is always full.
		for policy, limit := range map[string]string{"noeviction": "1", "allkeys-lru": "3mb"} {
			t.Run(kind+"/"+policy, func(t *testing.T) {
				ctx, node := t.Context(), servertest.Start(t)
				db := cacheClient(t, node.Addr())
				testwait.Until(t, "feature version 3", func() bool { return node.Server().Node().Raft().FeatureVersion() >= features.V3 })
				must(t, runLine(db, "SADD pool a b c d e f g h").Err())
				must(t, db.Set(ctx, "cached", "v", 0).Err())
				must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit).Err())
				if policy == "noeviction" {
					testwait.Until(t, "OOM", func() bool { return redis.HasErrorPrefix(db.LPushX(ctx, "absent", "v").Err(), "OOM") })
				}
				lease, err := runLine(db, "LEASE GRANT 600000").Result()
				must(t, err)
				token := runLine(db, "LOCK held me 600000").Val()
				if accepted := sendUntilOOM(t, db, func(i int) []any { return command(i, lease) }); accepted < 50 {
					t.Errorf("only %d were accepted", accepted)
				}
				// UNLOCK comes last, because what it frees may end the shortage.
				play(t, fmt.Sprintf(`
					LEASE RENEW %v -> 600000
					LOCK held me 600000 -> %v
					LOCK new other 600000 -> OOM
					UNLOCK held me -> 1`, lease, token), db)
				must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
				testwait.Until(t, "new locks", func() bool { return runLine(db, "LOCK held other 600000").Err() == nil })
			})
		}
	}
}

// sendUntilOOM returns how many commands were accepted before the first refusal.
func sendUntilOOM(t *testing.T, db *redis.Client, command func(i int) []any) (accepted int) {
	t.Helper()
	for accepted < 50_000 {
		cmds, _ := db.Pipelined(t.Context(), func(p redis.Pipeliner) error {
			for i := range 50 {
				p.Do(t.Context(), command(accepted+i)...)
			}
			return nil
		})
		for _, cmd := range cmds {
			if redis.HasErrorPrefix(cmd.Err(), "OOM") {
				return accepted
			}
			must(t, cmd.Err())
			accepted++
		}
	}
	t.Fatal("never refused")
	return accepted
}
