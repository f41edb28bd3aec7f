package main

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"coordd/resp"
)

// locksEach is the number of lock names of each client. No other client uses them.
const locksEach = 2000

func lockName(op operation) string { return fmt.Sprintf("lock:%d:%d", op.client, op.number%locksEach) }
func owner(op operation) string    { return "client-" + strconv.Itoa(op.client) }

// setKey writes one of the keys that redis-benchmark uses. Key and value have 16 bytes each.
func setKey(i int) []string {
	return []string{"SET", fmt.Sprintf("key:%012d", i), "value-of-16-byte"}
}

var (
	set = []step{func(op operation, _ resp.Reply) []string { return setKey(op.number % keyspace) }}

	lockAndUnlock = []step{
		func(op operation, _ resp.Reply) []string { return []string{"LOCK", lockName(op), owner(op), "30000"} },
		func(op operation, _ resp.Reply) []string { return []string{"UNLOCK", lockName(op), owner(op)} },
	}
	setNXAndDelete = []step{
		func(op operation, _ resp.Reply) []string {
			return []string{"SET", lockName(op), owner(op), "NX", "PX", "30000"}
		},
		func(op operation, _ resp.Reply) []string { return unlockScript.call("1", lockName(op), owner(op)) },
	}
)

// timed runs l for the length of each turn. The commands are sent once, beforehand.
func timed(l load, prepare ...[]string) driver {
	turn := func(ctx context.Context, to target, _ int, length time.Duration) (sample, error) {
		over, stop := atMost(length)
		defer stop()
		bounded := l
		bounded.requests, bounded.over = math.MaxInt, over
		s, err := bounded.run(ctx, to.addr)
		// Once other writes stop, Redis takes up to a second to answer WAITAOF. That tail is not counted.
		s.perSecond = float64(s.operations) / length.Seconds()
		return s, err
	}
	return driver{open: func(ctx context.Context, to target, _ programs) (turnFunc, error) {
		return turn, sendAll(ctx, to.addr, prepare)
	}}
}
