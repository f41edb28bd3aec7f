// Command cache compares the hit rates of coordd and Redis on a Zipf workload, with the
// same number of resident keys. coordd is a three-node cluster, used through a follower.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
)

func main() {
	var w workload
	flag.IntVar(&w.keys, "keys", 200_000, "distinct keys")
	flag.IntVar(&w.resident, "resident", 20_000, "keys that fit in the cache")
	flag.IntVar(&w.requests, "requests", 600_000, "requests per run; the first half is warm-up")
	flag.Float64Var(&w.exponent, "exponent", 0.99, "Zipf exponent")
	policies := flag.String("policies", "allkeys-lru,allkeys-lfu,allkeys-random", "comma-separated maxmemory policies")
	groups := flag.Int("groups", 1, "coordd's Raft groups")
	flag.Parse()
	if err := compare(context.Background(), w, strings.Split(*policies, ","), *groups); err != nil {
		log.SetOutput(os.Stderr)
		log.Fatal(err)
	}
}

func compare(ctx context.Context, w workload, policies []string, groups int) error {
	if w.resident < 1 || w.keys <= w.resident || w.requests < 2*batchSize {
		return fmt.Errorf("need 0 < -resident < -keys, and -requests of at least %d", 2*batchSize)
	}
	dir, err := os.MkdirTemp("", "coordd-cache")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	ours, stopCoordd, err := startCoordd(ctx, dir, groups)
	defer stopCoordd()
	if err != nil {
		return err
	}
	theirs, stopRedis, err := startRedis(ctx, dir)
	if err != nil {
		return err
	}
	defer stopRedis()
	fmt.Println("| policy | coordd hit rate | Redis hit rate | coordd keys | Redis keys |\n|---|---|---|---|---|")
	for _, policy := range policies {
		a, b := &cache{db: ours}, &cache{db: theirs}
		if err := errors.Join(a.reset(ctx, policy, w.resident), b.reset(ctx, policy, w.resident)); err != nil {
			return err
		}
		if err := w.run(ctx, a, b); err != nil {
			return err
		}
		fmt.Printf("| %s | %.1f%% | %.1f%% | %d | %d |\n", policy, a.hitRate(), b.hitRate(), a.resident/a.batches, b.resident/b.batches)
	}
	return nil
}
