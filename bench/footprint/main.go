// Footprint compares the memory per key of coordd and Redis for small collections and
// held locks. Each case runs in new server processes, and is measured once the keys are
// written, and again after a restart from a snapshot. It requires Linux.
//
//	go run ./bench/footprint -coordd ./coordd -redis redis-server
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// workload gives the command that creates a key, for each server.
type workload struct {
	name          string
	coordd, redis command
}

// command is a command without its key, which follows the name.
type command []any

func workloads(elements int) []workload {
	hash, set, ints, list, zset := command{"HSET"}, command{"SADD"}, command{"SADD"}, command{"RPUSH"}, command{"ZADD"}
	for i := range elements {
		m := fmt.Sprint("m", i)
		hash = append(hash, m, fmt.Sprint("value", i))
		set, ints, list, zset = append(set, m), append(ints, i), append(list, m), append(zset, i, m)
	}
	const owner, ttl = "123e4567-e89b-12d3-a456-426614174000", 3_600_000
	return []workload{
		{"hash", hash, hash},
		{"set", set, set},
		{"set of integers", ints, ints},
		{"list", list, list},
		{"sorted set", zset, zset},
		{"lock (Redis: SET NX PX)", command{"LOCK", owner, ttl}, command{"SET", owner, "NX", "PX", ttl}},
	}
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "footprint:", err)
		os.Exit(1)
	}
}

func run() error {
	coordd := flag.String("coordd", "./coordd", "coordd binary")
	redis := flag.String("redis", "redis-server", "Redis binary")
	keys := flag.Int("keys", 200_000, "keys per case")
	elements := flag.Int("elements", 5, "elements per collection")
	flag.Parse()
	if *keys < 1 || *elements < 1 {
		return errors.New("-keys and -elements must be positive")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	fmt.Printf("Bytes per key after MEMORY PURGE, with %d keys and %d elements per collection.\n\n", *keys, *elements)
	fmt.Println("| case | state | coordd used_memory | Redis used_memory | ratio | coordd RSS | Redis RSS | ratio |")
	fmt.Println("| --- | --- | ---: | ---: | ---: | ---: | ---: | ---: |")
	for _, w := range workloads(*elements) {
		ours, err := measure(ctx, &server{binary: *coordd, args: coorddArgs}, w.coordd, *keys)
		if err != nil {
			return fmt.Errorf("%s on coordd: %w", w.name, err)
		}
		theirs, err := measure(ctx, &server{binary: *redis, args: redisArgs}, w.redis, *keys)
		if err != nil {
			return fmt.Errorf("%s on Redis: %w", w.name, err)
		}
		for i, state := range []string{"written", "restored"} {
			a, b := ours[i], theirs[i]
			fmt.Printf("| %s | %s | %.0f | %.0f | %.2f | %.0f | %.0f | %.2f |\n",
				w.name, state, a.used, b.used, a.used/b.used, a.rss, b.rss, a.rss/b.rss)
		}
	}
	return nil
}

// measure returns the growth per key over an empty server in each state.
func measure(ctx context.Context, s *server, c command, keys int) (perKey [2]usage, err error) {
	if err := s.prepare(); err != nil {
		return perKey, err
	}
	defer os.RemoveAll(s.dir)
	defer s.stop()
	if err := s.start(ctx, 0); err != nil {
		return perKey, err
	}
	empty, err := s.usage(ctx)
	if err != nil {
		return perKey, err
	}
	steps := []func() error{
		func() error { return s.fill(ctx, c, keys) },
		func() error { return s.restart(ctx, keys) },
	}
	for i, step := range steps {
		if err := step(); err != nil {
			return perKey, err
		}
		full, err := s.usage(ctx)
		if err != nil {
			return perKey, err
		}
		perKey[i] = usage{(full.used - empty.used) / float64(keys), (full.rss - empty.rss) / float64(keys)}
	}
	return perKey, nil
}
