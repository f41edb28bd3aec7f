package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const writers = 8

// commandLine returns a server's binary and arguments for two free ports.
type commandLine func(port, peerPort string) []string

// withServer starts a server, waits until it has that many keys, calls use if set, and kills it.
func withServer(ctx context.Context, command commandLine, keys int, use func(*redis.Client) error) error {
	ports, err := freePorts()
	if err != nil {
		return err
	}
	args, addr := command(ports[0], ports[1]), "127.0.0.1:"+ports[0]
	cmd := exec.Command(args[0], args[1:]...)
	if err := cmd.Start(); err != nil {
		return err
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	db := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute, MaxRetries: -1})
	defer db.Close()
	for began := time.Now(); !serves(ctx, db, keys); time.Sleep(5 * time.Millisecond) {
		if ctx.Err() != nil || time.Since(began) > time.Minute {
			return fmt.Errorf("%q did not come up with %d keys", args, keys)
		}
	}
	if use == nil {
		return nil
	}
	return use(db)
}

func freePorts() (ports [2]string, err error) {
	for i := range ports {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return ports, err
		}
		defer ln.Close()
		_, ports[i], _ = net.SplitHostPort(ln.Addr().String())
	}
	return ports, nil
}

func serves(ctx context.Context, db *redis.Client, keys int) bool {
	probe, err := net.Dial("tcp", db.Options().Addr) // go-redis would back off
	if err != nil {
		return false
	}
	probe.Close()
	size, err := db.DBSize(ctx).Result()
	return err == nil && size == int64(keys)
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
