package simulation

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
	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// A moveCase sets something up on a key, and returns what verifies it after a move.
type moveCase func(t *testing.T, c *sim.Cluster, key string) (verify func())

// Nodes gain and lose replicas, and then the keys move to a new group and back.
func TestCoordinationSurvivesMoves(t *testing.T) {
	simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		setReplicas := func(count int) {
			c.Nodes[0].Do(t, "CLUSTER", "REPLICATION-FACTOR", fmt.Sprint(count))
			c.Nodes[0].WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: count})
		}
		for round, move := range []func(){
			func() { setReplicas(3) }, func() { setReplicas(1) }, func() { reshardTo(t, c, 2) }, func() { reshardTo(t, c, 1) },
		} {
			var verifiers []func()
			for i, setUp := range []moveCase{movedPops, movedStreamReads, movedLock, movedReservations, movedPicks, movedGoClient} {
				verifiers = append(verifiers, setUp(t, c, fmt.Sprint(keysOfGroups(2)[1], round, "-", i)))
			}
			move()
			for _, verify := range verifiers {
				verify()
			}
		}
	})
}

func movedPops(t *testing.T, c *sim.Cluster, key string) func() {
	var waiters []*testConn
	for i := range 4 {
		waiters = append(waiters, block(t, c.Nodes[i%3], "BLPOP "+key+" 0"))
	}
	separated := block(t, c.Nodes[0], "BLPOP "+keysOfGroups(2)[0]+" "+key+"other 0")
	return func() {
		expect(t, c.Nodes[0], "RPUSH "+key+" 0 1 2 3 4", ":5")
		for i, w := range waiters {
			w.receive(fmt.Sprintf("[%s %d]", key, i))
		}
		expect(t, c.Nodes[0], "LRANGE "+key+" 0 -1", "[4]")
		expect(t, c.Nodes[1], "RPUSH "+key+"other x", ":1")
		separated.receive("[" + key + "other x]")
	}
}

func movedStreamReads(t *testing.T, c *sim.Cluster, key string) func() {
	connect(t, c.Nodes[0]).send("XADD "+key+" 1 f old", "XGROUP CREATE "+key+" g $").receive("1-0", "OK")
	readers := []*testConn{block(t, c.Nodes[0], "XREADGROUP GROUP g c BLOCK 0 STREAMS "+key+" >")}
	for _, n := range c.Nodes {
		readers = append(readers, block(t, n, "XREAD BLOCK 0 STREAMS "+key+" $"))
	}
	return func() {
		expect(t, c.Nodes[0], "XADD "+key+" 2 f new", "2-0")
		for _, r := range readers {
			r.receive("[[" + key + " [[2-0 [f new]]]]]")
		}
	}
}

func movedLock(t *testing.T, c *sim.Cluster, key string) func() {
	conn := connect(t, c.Nodes[0])
	lock := func(name string, owner int) string { return fmt.Sprintf("LOCK %s %d 3600000", name, owner) }
	fence := func(name string, token int64) string { return fmt.Sprintf("FENCE %s %d INCR %sn", name, token, key) }
	token := conn.expect(lock(key, 0), ":...").Int
	// Only its fence record keeps the token of a released lock valid.
	released := fence(key+"released", conn.expect(lock(key+"released", 0), ":...").Int)
	conn.send(released, "UNLOCK "+key+"released 0").receive(":1", ":1")
	var waiters []*testConn
	for i, n := range c.Nodes {
		waiters = append(waiters, block(t, n, lock(key, i+1)+" WAIT 0"))
	}
	return func() {
		conn.expect(released, ":2")
		for owner, w := range waiters {
			write := fence(key, token)
			conn.send(lock(key, owner), write, fmt.Sprint("UNLOCK ", key, " ", owner)).receive(fmt.Sprint(":", token), fmt.Sprint(":", owner+3), ":1")
			token = w.receiveToken(token)
			conn.expect(write, "-FENCED ...")
		}
	}
}

func movedReservations(t *testing.T, c *sim.Cluster, key string) func() {
	conn, reserve := connect(t, c.Nodes[0]), "RESERVE "+key+" w PX 3600000"
	conn.expect("LPUSH "+key+" done retried", ":2")
	done, retried := conn.expect(reserve, "[:... done :1]").Elems[0].Int, conn.expect(reserve, "[:... retried :1]").Elems[0].Int
	waiter := block(t, c.Nodes[1], reserve+" BLOCK 0")
	return func() {
		conn.send(fmt.Sprint("ACK ", key, " ", done), fmt.Sprint("NACK ", key, " ", retried)).receive(":1", ":1")
		again := waiter.receive("[:... retried :2]").Elems[0].Int
		if again <= retried {
			t.Errorf("receipt %d follows %d", again, retried)
		}
		conn.expect(fmt.Sprint("ACK ", key, " ", done, retried, again), ":1")
	}
}

func keepCalling(t *testing.T, step func(i int) error) (stop func()) {
	return callEvery(t, settleTime, step)
}

// callEvery calls step in the background until stop, and at least once.
func callEvery(t *testing.T, pause time.Duration, step func(i int) error) (stop func()) {
	var wg sync.WaitGroup
	var stopped atomic.Bool
	wg.Go(func() {
		for i := 0; i == 0 || !stopped.Load(); i++ {
			if err := step(i); err != nil {
				t.Error(err)
				return
			}
			time.Sleep(pause)
		}
	})
	stop = func() { stopped.Store(true); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

func movedPicks(t *testing.T, c *sim.Cluster, key string) func() {
	conn, pickLeast := connect(t, c.Nodes[0]), "PICK "+key+"least LEAST PX 3600000"
	busy := conn.send("ZADD "+key+" 7 a 3 b 1 c", "ZADD "+key+"least 1 a 1 b", pickLeast).receive(":3", ":2", "[... :...]").Elems
	var picks string
	pick := func(i int) error {
		reply, err := c.Nodes[i%3].Try("PICK", key)
		picks += reply.Str
		return err
	}
	stop := keepCalling(t, pick)
	return func() {
		const round = 11
		stop()
		for i := range round {
			picks += expect(t, c.Nodes[i%3], "PICK "+key, "...").Str
		}
		for ; len(picks) >= round; picks = picks[1:] {
			if window := picks[:round]; strings.Count(window, "a") != 7 || strings.Count(window, "b") != 3 {
				t.Fatalf("picks %s do not match the weights", window)
			}
		}
		idle := conn.expect(pickLeast, "[... :...]").Elems
		if idle[0].Str == busy[0].Str || idle[1].Int <= busy[1].Int {
			t.Errorf("picked %v while %v is busy", idle, busy)
		}
		conn.expect(fmt.Sprint("PICKDONE ", key, "least ", busy[1].Int, idle[1].Int), ":2")
	}
}

// movedGoClient runs an election, a contended lock and a queue over plain and Cluster clients.
func movedGoClient(t *testing.T, c *sim.Cluster, key string) func() {
	ctx := t.Context()
	slots := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[0].Addr}, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake(), ReadTimeout: time.Minute})
	plain := redis.NewClient(&redis.Options{Addr: c.Nodes[1].Addr, Dialer: c.DialContext, MaintNotificationsConfig: noHandshake(), MaxRetries: -1, ReadTimeout: time.Minute})
	t.Cleanup(func() { _, _ = slots.Close(), plain.Close() })
	term, err := client.NewElection(slots, key+"leader", client.ElectionConfig{TTL: time.Minute}).Campaign(ctx)
	if err != nil {
		t.Fatal(err)
	}
	successor := keepCalling(t, func(int) error {
		next, err := client.NewElection(plain, key+"leader", client.ElectionConfig{TTL: time.Minute}).Campaign(ctx)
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
	producers := []func(){produce(slots), produce(plain)}
	working, stopWork := context.WithCancel(ctx)
	queue := client.NewQueue(slots, key, client.QueueConfig{Lease: time.Hour, OnError: func(err error) { t.Error(err) }})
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
		err := term.Unlock()
		successor()
		for _, stop := range producers {
			stop()
		}
		if err := errors.Join(err, queue.Push(ctx, "last")); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(failoverTime, stopWork)
		worker()
		if handled.Load() != pushed.Load() {
			t.Errorf("handled %d of %d items", handled.Load(), pushed.Load())
		}
	}
}

// The destination of a move drops the waiters of a dead node that hosts neither group.
func TestItemOfDeadNodeSurvivesMove(t *testing.T) {
	simulate(t, 5, "--replicas 3", func(t *testing.T, c *sim.Cluster) {
		dead := nodeWithoutReplica(t, c)
		key, n := keysOfGroups(2)[1], c.Others(dead)[0]
		block(t, dead, "BLPOP "+key+" 0")
		next := block(t, n, "BLPOP "+key+" 0")
		dead.Kill(t)
		expect(t, n, "RPUSH "+key+" x", ":1")
		n.Do(t, "CLUSTER", "RESHARD", "START", "2")
		cluster.Poll(t, absenceTime, "the move", func() error {
			if plan, err := n.Reshard("STATUS"); err != nil || plan.MoveID == 0 || plan.Move != nil {
				return fmt.Errorf("%+v (error: %v)", plan, err)
			}
			return nil
		})
		next.requireSilence(settleTime) // the element was still in escrow when it moved
		next.receive("[" + key + " x]")
	})
}

// A value of several chunks keeps its deadline and its watchers, and its new group knows scripts and functions.
func TestKeyStateSurvivesMoves(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n, key, large := c.Nodes[0], keysOfGroups(2)[1], strings.Repeat("0123456789", 300_000)
		n.Do(t, "SET", key, large, "EX", "3600")
		n.Do(t, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
		conn, sha, deadline := connect(t, n), n.Do(t, "SCRIPT", "LOAD", "return 2").Str, n.Do(t, "PEXPIRETIME", key).Int
		for _, groups := range []int{2, 1} {
			conn.expect("WATCH "+key+" "+key+"absent", "OK")
			reshardTo(t, c, groups)
			conn.send("MULTI", "FCALL one 1 "+key, "EVALSHA "+sha+" 1 "+key, "EXEC").receive("OK", "QUEUED", "QUEUED", "[:1 :2]")
			if drift := n.Do(t, "PEXPIRETIME", key).Int - deadline; max(drift, -drift) > settleTime.Milliseconds() {
				t.Errorf("%d groups: the deadline moved by %d ms", groups, drift)
			}
			if got := n.Do(t, "GET", key).Str; got != large {
				t.Errorf("%d groups: the value changed, and has %d bytes", groups, len(got))
			}
		}
	})
}
