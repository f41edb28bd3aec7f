package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/launch"
)

const writers = 8

// commandLine returns a server's binary and arguments for two free addresses.
type commandLine func(addr, peerAddr string) []string

// withServer starts a server, waits until it has that many keys, calls use if set, and kills it.
func (b *benchmark) withServer(ctx context.Context, command commandLine, keys int, use func(*redis.Client) error) error {
	addrs, err := launch.FreeAddrs(2)
	if err != nil {
		return err
	}
	args := command(addrs[0], addrs[1])
	p, err := launch.Start(args[0], b.dir, exec.Command(args[0], args[1:]...))
	if err != nil {
		return err
	}
	defer p.Kill()
	db := redis.NewClient(&redis.Options{Addr: addrs[0], ReadTimeout: time.Minute, MaxRetries: -1})
	defer db.Close()
	if err := p.AwaitKeys(ctx, db, keys); err != nil || use == nil {
		return err
	}
	return use(db)
}

// record returns a key and a partly compressible value.
func record(i int) (key, value string) {
	r := rand.NewPCG(uint64(i), 1)
	return fmt.Sprintf("session:%07d", i),
		fmt.Sprintf(`{"user":%d,"token":"%016x%016x","state":"active","expires":%d}`, i, r.Uint64(), r.Uint64(), 1_800_000_000+i)
}

func fill(ctx context.Context, db *redis.Client, keys int) error {
	var pairs []string
	for i := range keys {
		key, value := record(i)
		if pairs = append(pairs, key, value); len(pairs) == 4000 || i == keys-1 {
			if err := db.MSet(ctx, pairs).Err(); err != nil {
				return err
			}
			pairs = pairs[:0]
		}
	}
	return nil
}

// writeLatency overwrites random keys while it repeats background for at least one window.
func (b *benchmark) writeLatency(ctx context.Context, db *redis.Client, name string, background func() error) (err error) {
	var (
		done      atomic.Bool
		running   sync.WaitGroup
		latencies [writers][]time.Duration
		errs      [writers]error
	)
	for w := range writers {
		running.Go(func() {
			for more := true; more; more = errs[w] == nil && !done.Load() {
				key, value := record(rand.IntN(b.keys))
				began := time.Now()
				errs[w] = db.Set(ctx, key, value, 0).Err()
				latencies[w] = append(latencies[w], time.Since(began))
			}
		})
	}
	began := time.Now()
	for err == nil && time.Since(began) < b.window {
		err = background()
	}
	done.Store(true)
	running.Wait()
	all := slices.Concat(latencies[:]...)
	slices.Sort(all)
	fmt.Printf("| coordd SET p99 %s, %d clients | %.2f ms at %.0f/s |\n",
		name, writers, all[len(all)*99/100].Seconds()*1000, float64(len(all))/time.Since(began).Seconds())
	return errors.Join(append(errs[:], err)...)
}
