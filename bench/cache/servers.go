package main

import (
	"context"
	"log/slog"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/launch"
	"coordd/internal/redistest"
	"coordd/server"
)

const startTimeout = time.Minute

// startCoordd starts three nodes and connects to the last, which joins as a follower. Call
// stop even after an error.
func startCoordd(ctx context.Context, dir string, groups int) (db *redis.Client, stop func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	var nodes []*server.Server
	stop = func() {
		for _, n := range nodes {
			_ = n.Close() // the data is discarded
		}
	}
	for i := range 3 {
		cfg := server.Config{Dir: filepath.Join(dir, strconv.Itoa(i)), Addr: "127.0.0.1:0", Groups: groups, Logger: slog.New(slog.DiscardHandler)}
		cfg.Settings = map[string]string{"log-level": "error"}
		if i > 0 {
			cfg.Join = []string{nodes[0].PeerAddr()}
		}
		n, err := server.Start(ctx, cfg)
		if err != nil {
			return nil, stop, err
		}
		nodes = append(nodes, n)
		if err := n.WaitReady(ctx); err != nil {
			return nil, stop, err
		}
	}
	return redis.NewClient(&redis.Options{Addr: nodes[2].Addr(), ReadTimeout: startTimeout}), stop, nil
}

func startRedis(ctx context.Context, dir string) (db *redis.Client, stop func(), err error) {
	program, err := redistest.Redis8.Path()
	if err != nil {
		return nil, nil, err
	}
	p, socket, err := launch.Redis(ctx, program, dir)
	if err != nil {
		return nil, nil, err
	}
	return redis.NewClient(&redis.Options{Network: "unix", Addr: socket}), p.Kill, nil
}
