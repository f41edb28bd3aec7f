package server_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func TestKeyStateSurvivesMoves(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	ctx, db := t.Context(), c.client(0)
	key, absent, large := keyIn(2, 2, "large"), keyIn(2, 2, "absent"), strings.Repeat("0123456789", 300_000)
	script := db.ScriptLoad(ctx, "return 2")
	if err := errors.Join(
		script.Err(),
		db.Set(ctx, key, large, time.Hour).Err(),
		db.FunctionLoad(ctx, "#!lua name=lib\nredis.register_function('one', function() return 1 end)").Err(),
	); err != nil {
		t.Fatal(err)
	}
	deadline := db.PExpireTime(ctx, key).Val()
	for _, groups := range []int{2, 1} {
		err := db.Watch(ctx, func(tx *redis.Tx) error {
			c.reshard(groups)
			_, err := tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
				p.FCall(ctx, "one", []string{key})
				p.EvalSha(ctx, script.Val(), []string{key})
				return nil
			})
			return err
		}, key, absent)
		if err != nil {
			t.Errorf("%d groups: %v", groups, err)
		}
		if got := db.Get(ctx, key).Val(); got != large {
			t.Errorf("%d groups: the value changed, and has %d bytes", groups, len(got))
		}
		if drift := db.PExpireTime(ctx, key).Val() - deadline; drift.Abs() > time.Minute {
			t.Errorf("%d groups: the deadline moved by %v", groups, drift)
		}
	}
}
