package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/launch"
	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// system runs commands and returns their execution time, without network or log.
type system func(cmds [][]string) (time.Duration, error)

// newEngine returns coordd's state machine, in this process.
func newEngine() system {
	engine := commands.NewEngine(commands.NewTable(commands.DataGroups()...), store.New(func(string) uint16 { return 0 }))
	index := uint64(0)
	return func(cmds [][]string) (time.Duration, error) {
		entry := make([][]byte, len(cmds))
		for i, args := range cmds {
			entry[i] = commands.EncodeCommand(nil, 0, args)
		}
		index++
		start := cpuTime()
		replies := engine.Apply(index, time.Now().UnixMilli(), entry)
		took := cpuTime() - start
		for i, wire := range replies {
			if reply, _, _ := resp.Parse(wire); reply.IsError() {
				return 0, fmt.Errorf("%v: %s", cmds[i], reply.Str)
			}
		}
		return took, nil
	}
}

// cpuTime is the CPU time of this process, which includes garbage collection.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// withRedis calls f with a private Redis server.
func withRedis(ctx context.Context, program string, f func(system) error) error {
	dir, err := os.MkdirTemp("", "complexity")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	server, socket, err := launch.Redis(ctx, program, dir)
	if err != nil {
		return err
	}
	defer server.Kill()
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: socket, ReadTimeout: time.Minute})
	defer client.Close()
	return f(func(cmds [][]string) (time.Duration, error) { return runOnRedis(ctx, client, cmds) })
}

var execTime = regexp.MustCompile(`cmdstat_exec:calls=1,usec=(\d+)`)

// runOnRedis uses one transaction, because commandstats counts whole microseconds.
func runOnRedis(ctx context.Context, client *redis.Client, cmds [][]string) (time.Duration, error) {
	if err := client.ConfigResetStat(ctx).Err(); err != nil {
		return 0, err
	}
	tx := client.TxPipeline()
	for _, cmd := range cmds {
		args := make([]any, len(cmd))
		for i := range cmd {
			args[i] = cmd[i]
		}
		tx.Do(ctx, args...)
	}
	if _, err := tx.Exec(ctx); redis.HasErrorPrefix(err, "EXECABORT") {
		return 0, errors.ErrUnsupported
	} else if err != nil && !errors.Is(err, redis.Nil) {
		return 0, err
	}
	stats, err := client.Info(ctx, "commandstats").Result()
	match := execTime.FindStringSubmatch(stats)
	if match == nil {
		return 0, errors.Join(errors.New("no time for EXEC in commandstats"), err)
	}
	usec, err := strconv.Atoi(match[1])
	return time.Duration(usec) * time.Microsecond, err
}
