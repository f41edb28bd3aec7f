package server_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
)

// replyHas runs a command and looks for want in its printed reply or error.
func replyHas(t *testing.T, db *redis.Conn, want string, args ...any) {
	t.Helper()
	if got := fmt.Sprintln(db.Do(t.Context(), args...).Result()); !strings.Contains(got, want) {
		t.Errorf("%v: got %.300s, want %s", args, got, want)
	}
}

func TestRoutingWithoutAReplica(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, [][]int{{0}, {1}})
	db, other := c.client(2).Conn(), c.client(2).Conn()
	a, b := keyIn(1, 2, "a"), keyIn(2, 2, "b")
	replyHas(t, db, "OK", "SELECT", 3)
	replyHas(t, db, "1 <nil>", "HSET", a, "f", "v")
	replyHas(t, db, "1 <nil>", "INCR", b)
	replyHas(t, db, "OK", "CLIENT", "NO-TOUCH", "ON")
	replyHas(t, db, "map[f:v]", "HGETALL", a)
	replyHas(t, db, "[1 <nil>]", "MGET", b, a)
	replyHas(t, db, "2 <nil>", "DBSIZE")
	replyHas(t, other, "0 <nil>", "DBSIZE")
	replyHas(t, db, "[0 ["+b+"]]", "SCAN", 0, "TYPE", "string")
	replyHas(t, db, "invalid cursor", "SCAN", "x")
	replyHas(t, db, "["+b+" 0 "+a+" 0]", "PUBSUB", "NUMSUB", b, a)
	replyHas(t, db, "1 <nil>", "EVAL_RO", "return redis.call('GET', KEYS[1])", 1, b)
	replyHas(t, db, "OK", "WATCH", b)
	replyHas(t, db, "OK", "MULTI")
	replyHas(t, db, "QUEUED", "INCR", b)
	replyHas(t, db, "[2]", "EXEC")

	replyHas(t, db, "OK", "ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@all", "-strlen")
	replyHas(t, other, "OK", "AUTH", "reader", "secret")
	replyHas(t, other, "ACL failure", "EVAL_RO", "return redis.call('STRLEN', KEYS[1])", 1, b)
	replyHas(t, other, "[0 []]", "LOCKSCAN", 0)
	replyHas(t, db, "object:strlen", "ACL", "LOG")
}

// countInOrder sends one pipeline whose replies show any lost, repeated or reordered write.
func countInOrder(ctx context.Context, db redis.Cmdable, name string, round int) error {
	replies, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 16 {
			p.Incr(ctx, fmt.Sprint(name, i/2))
		}
		return nil
	})
	for i, reply := range replies {
		if want := int64(2*round + i%2 + 1); err == nil && reply.(*redis.IntCmd).Val() != want {
			return fmt.Errorf("%v, want %d", reply, want)
		}
	}
	return err
}

// keepRunning repeats each workload until the returned function is called.
func keepRunning(t *testing.T, workloads map[string]func(round int) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for name, work := range workloads {
		running.Go(func() {
			for round := 0; ctx.Err() == nil; round++ {
				if err := work(round); err != nil {
					t.Errorf("%s, round %d: %v", name, round, err)
					return
				}
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

func routingWorkloads(t *testing.T, c *placedCluster, keys int) map[string]func(int) error {
	ctx, db, counter := t.Context(), c.client(2), c.client(1).Conn()
	counter.Select(ctx, 1)
	cluster := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[0].Addr()}, MaxRedirects: -1, ReadTimeout: -1})
	t.Cleanup(func() { _ = cluster.Close() })
	return map[string]func(int) error{
		"plain client":   func(round int) error { return countInOrder(ctx, db, "plain", round) },
		"cluster client": func(round int) error { return countInOrder(ctx, cluster, "cluster", round) },
		"keyspace": func(int) error {
			if size, all := counter.DBSize(ctx), counter.Keys(ctx, "*"); size.Val() != int64(keys) || len(all.Val()) != keys {
				return fmt.Errorf("%v; KEYS has %d: %v", size, len(all.Val()), all.Err())
			}
			return nil
		},
		"functions": func(round int) error {
			_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
				name, script := fmt.Sprint("f", round), fmt.Sprint("return ", round)
				p.FunctionLoad(ctx, "#!lua name=lib\nredis.register_function('"+name+"', function() return 1 end)")
				p.ScriptLoad(ctx, script)
				for i := range 8 {
					p.FCall(ctx, name, []string{fmt.Sprint(i)})
					p.EvalSha(ctx, redis.NewScript(script).Hash(), []string{fmt.Sprint(i)})
				}
				p.FunctionDelete(ctx, "lib")
				return nil
			})
			return err
		},
	}
}

func TestRoutingAcrossReshards(t *testing.T) {
	t.Parallel()
	const keys = 200
	c, ctx := startPlaced(t, 3, [][]int{{0}}), t.Context()
	c.place(2, 1)
	var conns []*redis.Conn
	for node := range c.Nodes {
		conns = append(conns, c.client(node).Conn())
		conns[node].Select(ctx, 1)
	}
	fill := []any{"MSET"}
	for i := range keys {
		fill = append(fill, i, i)
	}
	replyHas(t, conns[2], "OK", fill...)
	tx, watched := c.client(2).Conn(), keyIn(2, 3, "watched")
	replyHas(t, tx, "OK", "SET", watched, 1)
	replyHas(t, tx, "OK", "WATCH", watched)
	replyHas(t, tx, "OK", "MULTI")
	replyHas(t, tx, "QUEUED", "INCR", watched)
	defer keepRunning(t, routingWorkloads(t, c, keys))()

	seen, sizes := map[string]bool{}, []int{3, 1, 2}
	for page, cursor := 0, uint64(0); page == 0 || cursor != 0; page++ {
		found, next, err := conns[page%len(conns)].Scan(ctx, cursor, "", 20).Result()
		if cursor = next; err != nil {
			t.Fatal(err)
		}
		for _, key := range found {
			seen[key] = true
		}
		if page < len(sizes) {
			c.reshard(sizes[page])
		}
	}
	if len(seen) != keys {
		t.Errorf("SCAN returned %d keys, want %d", len(seen), keys)
	}
	replyHas(t, tx, "[2]", "EXEC")
}
