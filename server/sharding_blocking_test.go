package server_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testwait"
)

// coordinationCheck sets something up on a key, and returns what verifies it after moves.
type coordinationCheck func(t *testing.T, dbs []*redis.Client, key string) (verify func())

// The keys move from group 1 to a new group and back, while each node gains or loses a replica.
func TestCoordinationSurvivesMoves(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}})
	dbs := []*redis.Client{c.client(0), c.client(1), c.client(2)}
	for round, move := range []func(){
		func() { c.place(1, 1) },
		func() { c.place(2, 2); c.reshard(2) },
		func() { c.reshard(1) },
	} {
		checks := []coordinationCheck{checkBlockedPops, checkBlockedReads, checkLockAndFence, checkReservations, checkPicks, checkGoClient}
		if round < 2 {
			checks = append([]coordinationCheck{checkSeparatedKeys}, checks...)
		}
		var verifiers []func()
		for i, check := range checks {
			verifiers = append(verifiers, check(t, dbs, keyIn(2, 2, fmt.Sprint(round, "-", i))))
		}
		move()
		for _, verify := range verifiers {
			verify()
		}
	}
}

// The destination drops the moved clients of a dead node that hosts neither group.
func TestItemOfDeadNodeSurvivesMove(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}})
	key, db := keyIn(2, 2, "list"), c.client(1)
	dead := startBlocked(t, c.client(2), "BLPOP", key, 0)
	next := startBlocked(t, db, "BLPOP", key, 0)
	c.place(2, 1)
	c.Nodes[2].Kill()
	dead()
	must(t, db.RPush(t.Context(), key, "x").Err())
	c.reshard(2)
	expectResult(t, next(), []any{key, "x"})
}

// startBlocked returns once a command has blocked. result waits for its reply.
func startBlocked(t *testing.T, db *redis.Client, args ...any) (result func() *redis.Cmd) {
	t.Helper()
	conn, done := db.Conn(), make(chan *redis.Cmd, 1)
	id, err := conn.ClientID(t.Context()).Result()
	must(t, err)
	go func() {
		defer conn.Close()
		done <- conn.Do(t.Context(), args...)
	}()
	testwait.Until(t, fmt.Sprint(args, " to block"), func() bool {
		return strings.Contains(db.Do(t.Context(), "CLIENT", "LIST", "ID", id).String(), "flags=b")
	})
	return func() *redis.Cmd { return <-done }
}

func expectResult(t *testing.T, cmd *redis.Cmd, want any) {
	t.Helper()
	if cmd.Err() != nil || fmt.Sprint(cmd.Val()) != fmt.Sprint(want) {
		t.Fatalf("%v, want %v", cmd, want)
	}
}

func checkBlockedPops(t *testing.T, dbs []*redis.Client, key string) func() {
	var results []func() *redis.Cmd
	for i := range 4 {
		results = append(results, startBlocked(t, dbs[i%len(dbs)], "BLPOP", key, 0))
	}
	return func() {
		must(t, dbs[0].RPush(t.Context(), key, 0, 1, 2, 3, 4).Err())
		for i, result := range results {
			expectResult(t, result(), []any{key, i})
		}
		expectResult(t, dbs[0].Do(t.Context(), "LRANGE", key, 0, -1), "[4]")
	}
}

func checkSeparatedKeys(t *testing.T, dbs []*redis.Client, key string) func() {
	result := startBlocked(t, dbs[0], "BLPOP", keyIn(1, 2, "stays"), key, 0)
	return func() {
		must(t, dbs[1].RPush(t.Context(), key, "x").Err())
		expectResult(t, result(), []any{key, "x"})
	}
}

func checkBlockedReads(t *testing.T, dbs []*redis.Client, key string) func() {
	expectResult(t, dbs[0].Do(t.Context(), "XADD", key, 1, "f", "old"), "1-0")
	must(t, dbs[0].XGroupCreate(t.Context(), key, "g", "$").Err())
	results := []func() *redis.Cmd{startBlocked(t, dbs[0], "XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", key, ">")}
	for _, db := range dbs {
		results = append(results, startBlocked(t, db, "XREAD", "BLOCK", 0, "STREAMS", key, "$"))
	}
	return func() {
		expectResult(t, dbs[0].Do(t.Context(), "XADD", key, 2, "f", "new"), "2-0")
		for _, result := range results {
			expectResult(t, result(), "map["+key+":[[2-0 [f new]]]]")
		}
	}
}

const hourMillis = 3_600_000

func checkLockAndFence(t *testing.T, dbs []*redis.Client, key string) func() {
	ctx, db := t.Context(), dbs[0]
	token, err := db.Do(ctx, "LOCK", key, 0, hourMillis).Int64()
	must(t, err)
	// Only its fence record keeps the token of a released lock valid.
	released := db.Do(ctx, "LOCK", key+"released", 0, hourMillis).Val()
	expectResult(t, db.Do(ctx, "FENCE", key+"released", released, "INCR", key+"n"), 1)
	expectResult(t, db.Do(ctx, "UNLOCK", key+"released", 0), 1)
	var grants []func() *redis.Cmd
	for i, db := range dbs {
		grants = append(grants, startBlocked(t, db, "LOCK", key, i+1, hourMillis, "WAIT", 0))
	}
	return func() {
		expectResult(t, db.Do(ctx, "FENCE", key+"released", released, "INCR", key+"n"), 2)
		for owner, grant := range grants {
			expectResult(t, db.Do(ctx, "LOCK", key, owner, hourMillis), token)
			expectResult(t, db.Do(ctx, "FENCE", key, token, "INCR", key+"n"), owner+3)
			expectResult(t, db.Do(ctx, "UNLOCK", key, owner), 1)
			next, err := grant().Int64()
			if stale := db.Do(ctx, "FENCE", key, token, "INCR", key+"n"); next <= token || !redis.HasErrorPrefix(stale.Err(), "FENCED") {
				t.Fatalf("token %d (%v) follows %d; %v", next, err, token, stale)
			}
			token = next
		}
	}
}

func checkReservations(t *testing.T, dbs []*redis.Client, key string) func() {
	ctx, db := t.Context(), dbs[0]
	must(t, db.LPush(ctx, key, "done", "retried").Err())
	done, err := db.Do(ctx, "RESERVE", key, "w", "PX", hourMillis).Slice()
	must(t, err)
	retried, err := db.Do(ctx, "RESERVE", key, "w", "PX", hourMillis).Slice()
	must(t, err)
	result := startBlocked(t, dbs[1], "RESERVE", key, "next", "PX", hourMillis, "BLOCK", 0)
	return func() {
		expectResult(t, db.Do(ctx, "ACK", key, done[0]), 1)
		expectResult(t, db.Do(ctx, "NACK", key, retried[0]), 1)
		again, err := result().Slice()
		if err != nil || again[0].(int64) <= retried[0].(int64) || fmt.Sprint(again[1:]) != "[retried 2]" {
			t.Fatalf("reserved %v (%v) after %v", again, err, retried)
		}
		expectResult(t, db.Do(ctx, "ACK", key, done[0], retried[0], again[0]), 1)
	}
}

// keepCalling calls step in the background until stop, and at least once.
func keepCalling(t *testing.T, step func(i int) error) (stop func()) {
	var wg sync.WaitGroup
	var stopped atomic.Bool
	wg.Go(func() {
		for i := 0; i == 0 || !stopped.Load(); i++ {
			if err := step(i); err != nil {
				t.Error(err)
				return
			}
			time.Sleep(5 * time.Millisecond)
		}
	})
	stop = func() { stopped.Store(true); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

func checkPicks(t *testing.T, dbs []*redis.Client, key string) func() {
	ctx, db := t.Context(), dbs[0]
	expectResult(t, db.Do(ctx, "ZADD", key, 7, "a", 3, "b", 1, "c"), 3)
	expectResult(t, db.Do(ctx, "ZADD", key+"least", 1, "a", 1, "b"), 2)
	busy, err := db.Do(ctx, "PICK", key+"least", "LEAST", "PX", hourMillis).Slice()
	must(t, err)
	var picks string
	pick := func(i int) error {
		member, err := dbs[i%len(dbs)].Do(ctx, "PICK", key).Text()
		picks += member
		return err
	}
	must(t, pick(0))
	stop := keepCalling(t, pick)
	return func() {
		stop()
		const total = 11
		for i := range total {
			must(t, pick(i))
		}
		for ; len(picks) >= total; picks = picks[1:] {
			if window := picks[:total]; strings.Count(window, "a") != 7 || strings.Count(window, "b") != 3 {
				t.Fatalf("picks %s do not match the weights", window)
			}
		}
		idle, err := db.Do(ctx, "PICK", key+"least", "LEAST", "PX", hourMillis).Slice()
		if err != nil || idle[0] == busy[0] || idle[1].(int64) <= busy[1].(int64) {
			t.Fatalf("picked %v (%v) while %v is busy", idle, err, busy)
		}
		expectResult(t, db.Do(ctx, "PICKDONE", key+"least", busy[1], idle[1]), 2)
	}
}

// checkGoClient runs an election, a contended lock and a queue over plain and Cluster clients.
func checkGoClient(t *testing.T, dbs []*redis.Client, key string) func() {
	ctx := t.Context()
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{dbs[0].Options().Addr}, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = cluster.Close() })
	term, err := client.NewElection(cluster, key+"leader", client.ElectionConfig{TTL: time.Minute}).Campaign(ctx)
	must(t, err)
	successor := keepCalling(t, func(int) error {
		next, err := client.NewElection(dbs[1], key+"leader", client.ElectionConfig{TTL: time.Minute}).Campaign(ctx)
		if err != nil || !errors.Is(term.Err(), client.ErrReleased) || next.Token() <= term.Token() {
			return fmt.Errorf("second campaign: %v, first term: %v", err, term.Err())
		}
		return next.Unlock()
	})
	var pushed, handled, lastToken atomic.Int64
	produce := func(db client.Doer) func() {
		return keepCalling(t, func(int) error {
			lock, err := client.Acquire(ctx, db, key+"lock", client.LockConfig{TTL: time.Minute})
			if err != nil {
				return err
			}
			if last := lastToken.Swap(lock.Token()); last >= lock.Token() {
				t.Errorf("token %d follows %d", lock.Token(), last)
			}
			return errors.Join(lock.Fence(ctx, "LPUSH", key, pushed.Add(1)).Err(), lock.Unlock())
		})
	}
	producers := []func(){produce(cluster), produce(dbs[2])}
	working, stopWork := context.WithCancel(ctx)
	queue := client.NewQueue(cluster, key, client.QueueConfig{Lease: time.Hour, OnError: func(err error) { t.Error(err) }})
	worker := keepCalling(t, func(int) error {
		return queue.Work(working, 1, func(_ context.Context, item client.Item) error {
			if item.Value == "last" {
				stopWork()
			} else if want := handled.Add(1); item.Value != fmt.Sprint(want) || item.Tries != 1 {
				t.Errorf("item %d is %+v", want, item)
			}
			return nil
		})
	})
	return func() {
		must(t, term.Unlock())
		successor()
		for _, stop := range producers {
			stop()
		}
		must(t, queue.Push(ctx, "last"))
		testwait.Until(t, "the queue to drain", func() bool { return working.Err() != nil })
		if worker(); handled.Load() != pushed.Load() {
			t.Errorf("handled %d of %d items", handled.Load(), pushed.Load())
		}
	}
}
