package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/cluster"
)

type coorddCluster struct{ *cluster.Cluster }

func startCoordd(t cluster.T, binary string) coorddCluster {
	c := cluster.Start(t, cluster.Options{Binary: binary, Nodes: nodes})
	for _, n := range c.Nodes {
		cluster.Poll(t, cluster.ReadyWithin, n.Name+" to reach its feature version", func() error {
			active, supported, err := n.FeatureVersion()
			if err == nil && active != supported {
				err = fmt.Errorf("at version %d of %d", active, supported)
			}
			return err
		})
	}
	return coorddCluster{c}
}

func (c coorddCluster) leads(node int) bool {
	role, err := c.Nodes[node].Role()
	return err == nil && role == "master"
}

func (c coorddCluster) kill(t cluster.T, node int) { c.Nodes[node].Kill(t) }

func (c coorddCluster) connect(node int) (client, error) {
	return coorddClient{redis.NewClient(&redis.Options{
		Addr: c.Nodes[node].Addr, Protocol: 2, PoolSize: 1, MaxRetries: -1, ReadTimeout: requestTimeout,
	})}, nil
}

type coorddClient struct{ db *redis.Client }

func (c coorddClient) close() { c.db.Close() }

func (c coorddClient) put(key, value string) error {
	return c.db.Set(context.Background(), key, value, 0).Err()
}

func (c coorddClient) get(key string) error {
	if err := c.db.Get(context.Background(), key).Err(); !errors.Is(err, redis.Nil) {
		return err
	}
	return nil
}

func (c coorddClient) countKeys() (int, error) {
	n, err := c.db.DBSize(context.Background()).Result()
	return int(n), err
}

func (c coorddClient) watch(prefix string) (func() ([]string, error), error) {
	cursor := "$"
	read := func(options ...any) ([]string, error) {
		reply, err := c.db.Do(context.Background(), append([]any{"CHANGES", "PREFIX", prefix, "FROM", cursor}, options...)...).Slice()
		if err != nil {
			return nil, err
		}
		cursor = reply[0].(string)
		events := reply[1].([]any)
		values := make([]string, len(events))
		for i, event := range events {
			values[i], _ = event.([]any)[4].(string)
		}
		return values, nil
	}
	_, err := read()
	return func() ([]string, error) { return read("BLOCK", requestTimeout.Milliseconds()/2) }, err
}

func (c coorddClient) grant(ttl time.Duration, keys []string) ([]string, error) {
	ctx, pipe := context.Background(), c.db.Pipeline()
	for range keys {
		pipe.Do(ctx, "LEASE", "GRANT", ttl.Milliseconds())
	}
	grants, err := pipe.Exec(ctx)
	if err != nil {
		return nil, err
	}
	ids := make([]string, len(keys))
	for i, key := range keys {
		if ids[i], err = grants[i].(*redis.Cmd).Text(); err != nil {
			return nil, err
		}
		pipe.Do(ctx, "LEASE", "DO", ids[i], "SET", key, value(0))
	}
	_, err = pipe.Exec(ctx)
	return ids, err
}

func (c coorddClient) renew(ids []string) error {
	ctx, pipe := context.Background(), c.db.Pipeline()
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
