package watch

import (
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/runner"
)

type coorddClient struct {
	b  *runner.B
	db *redis.Client
}

func dialCoordd(b *runner.B, addr string) coorddClient {
	db := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, PoolSize: 1, MaxRetries: -1, ReadTimeout: requestTimeout})
	b.Cleanup(func() { db.Close() })
	return coorddClient{b, db}
}

func (c coorddClient) put(key, value string) { c.b.Check(c.db.Set(c.b.Context(), key, value, 0).Err()) }

func (c coorddClient) get(key string) {
	if err := c.db.Get(c.b.Context(), key).Err(); !errors.Is(err, redis.Nil) {
		c.b.Check(err)
	}
}

func (c coorddClient) countKeys() int {
	n, err := c.db.DBSize(c.b.Context()).Result()
	c.b.Check(err)
	return int(n)
}

func (c coorddClient) watch(prefix string) func() []string {
	cursor := "$"
	read := func(options ...any) []string {
		reply, err := c.db.Do(c.b.Context(), append([]any{"CHANGES", "PREFIX", prefix, "FROM", cursor}, options...)...).Slice()
		c.b.Check(err)
		cursor = reply[0].(string)
		events := reply[1].([]any)
		values := make([]string, len(events))
		for i, event := range events {
			values[i], _ = event.([]any)[4].(string)
		}
		return values
	}
	read()
	return func() []string { return read("BLOCK", requestTimeout.Milliseconds()/2) }
}

func (c coorddClient) grant(ttl time.Duration, keys []string) []string {
	ctx, pipe := c.b.Context(), c.db.Pipeline()
	for range keys {
		pipe.Do(ctx, "LEASE", "GRANT", ttl.Milliseconds())
	}
	grants, err := pipe.Exec(ctx)
	c.b.Check(err)
	ids := make([]string, len(keys))
	for i, key := range keys {
		ids[i] = grants[i].(*redis.Cmd).Val().(string)
		pipe.Do(ctx, "LEASE", "DO", ids[i], "SET", key, value(0))
	}
	_, err = pipe.Exec(ctx)
	c.b.Check(err)
	return ids
}

func (c coorddClient) renew(ids []string) error {
	ctx, pipe := c.b.Context(), c.db.Pipeline()
	for _, id := range ids {
		pipe.Do(ctx, "LEASE", "RENEW", id)
	}
	renewals, err := pipe.Exec(ctx)
	if !redis.HasErrorPrefix(err, "NOLEASE") {
		return err
	}
	for _, r := range renewals {
		if err := r.Err(); err != nil && !redis.HasErrorPrefix(err, "NOLEASE") {
			return err
		}
	}
	return nil
}
