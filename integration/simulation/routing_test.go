package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

// The limits that the manual states.
const (
	routeTimeout = 200 * time.Millisecond
	routeIdle    = 5 * time.Second
	maxRouted    = 32 // connections to a leader
)

// pushFor pushes a job every 50 ms, checks that each is applied once, and returns the longest call.
func pushFor(t *testing.T, db *client.Client, list string, length time.Duration) (longest time.Duration) {
	t.Helper()
	queue, want := client.NewQueue(db, list, client.QueueConfig{}), db.LLen(t.Context(), list).Val()
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		began := time.Now()
		if err := queue.Push(t.Context(), "job"); err != nil {
			t.Fatal(err)
		}
		longest = max(longest, time.Since(began))
		want++
	}
	if got, err := db.LLen(t.Context(), list).Result(); got != want {
		t.Fatalf("%d jobs (error: %v), want %d", got, err, want)
	}
	return longest
}

// A routedOperation sends a command that is routed. It checks that all its requests were applied once.
type routedOperation struct {
	command string
	run     func(ctx context.Context, db *client.Client, key string) error
}

var routedOperations = []routedOperation{
	{"LOCK", lockAndUnlock(client.Acquire)},
	{"LOCK", lockAndUnlock(client.TryAcquire)},
	{"UNLOCK", lockAndUnlock(client.Acquire)},
	{"LOCK", lockUnderLease},
	{"PICK", pickAndFinish},
	{"PICKDONE", pickAndFinish},
	{"QUEUEPUSH", workTwoJobs(nil)},
	{"ACK", workTwoJobs(nil)},
	{"NACK", workTwoJobs(client.RetryAfter(time.Hour, errors.New("later")))},
	{"DEADLETTER", workTwoJobs(client.Permanent(errors.New("never")))},
}

type acquireFunc = func(context.Context, client.Doer, string, client.LockConfig) (*client.Lock, error)

func lockAndUnlock(acquire acquireFunc) func(context.Context, *client.Client, string) error {
	return func(ctx context.Context, db *client.Client, key string) error {
		lock, err := acquire(ctx, db, key, client.LockConfig{})
		if err != nil {
			return err
		}
		return errors.Join(lock.Unlock(), requireInt(db.Exists(ctx, key), 0))
	}
}

func lockUnderLease(ctx context.Context, db *client.Client, key string) error {
	lease, err := client.Grant(ctx, db, client.LeaseConfig{})
	if err != nil {
		return err
	}
	_, err = client.Acquire(ctx, db, key, client.LockConfig{Lease: lease})
	return errors.Join(err, requireInt(db.Exists(ctx, key), 1), lease.Revoke())
}

func pickAndFinish(ctx context.Context, db *client.Client, key string) error {
	db.SAdd(ctx, key, "member")
	load, err := client.NewPool(db, key).PickLeast(ctx, 0)
	if err != nil {
		return err
	}
	err = load.Done(ctx)
	info := db.Do(ctx, "PICKINFO", key).Val().(map[any]any)["member"].(map[any]any)
	if info["picks"] != int64(1) || info["outstanding"] != int64(0) {
		return fmt.Errorf("the member has %v", info)
	}
	return err
}

// workTwoJobs has the second job reserved in the request that settles the first.
func workTwoJobs(result error) func(context.Context, *client.Client, string) error {
	return func(ctx context.Context, db *client.Client, key string) error {
		working, stop := context.WithCancel(ctx)
		defer stop()
		var handled string
		var reported error
		queue := client.NewQueue(db, key, client.QueueConfig{
			OnError: func(err error) { reported = err }, OnFailure: func(client.Item, error) {},
		})
		err := errors.Join(queue.Push(ctx, "a", "b"), queue.Work(working, 1, func(_ context.Context, item client.Item) error {
			handled += fmt.Sprint(item.Value, item.Tries)
			if item.Value == "b" {
				stop()
			}
			return result
		}))
		if handled != "a1b1" {
			return fmt.Errorf("the jobs and their tries were %s", handled)
		}
		return errors.Join(err, reported, requireInt(db.LLen(ctx, key), 0))
	}
}

func requireInt(cmd *redis.IntCmd, want int64) error {
	if got, err := cmd.Result(); err != nil || got != want {
		return fmt.Errorf("%v, want %d", cmd, want)
	}
	return nil
}

// keyLedBy returns a hash tag whose group a node leads. There are at most three groups.
func keyLedBy(t *testing.T, n *cluster.Node) string {
	routes := n.Do(t, "ROUTES").Elems
	for _, key := range keysOfGroups(3) {
		if routes[1].Str == "" || routes[2].Elems[routes[1].Str[ring.SlotOf(key)]].Elems == nil {
			return key
		}
	}
	t.Fatalf("%s leads no group", n.Name)
	return ""
}

func TestLocksPicksAndJobsAreRouted(t *testing.T) {
	for _, flags := range []string{"", "--groups 3 --notify-keyspace-events KEA"} {
		simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
			awaitSpreadLeaders()
			leader, follower, _ := roles(t, c)
			db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{DB: 2})
			tag := keyLedBy(t, leader)
			pushFor(t, db, tag+"warm", time.Second)
			for i, op := range routedOperations {
				routed, stayed := tap.count(leader, op.command), tap.count(follower, op.command)
				if err := op.run(t.Context(), db, fmt.Sprint(tag, i)); err != nil {
					t.Errorf("%s: %v", op.command, err)
				}
				if tap.count(leader, op.command) == routed || tap.count(follower, op.command) > stayed {
					t.Errorf("%s was not routed", op.command)
				}
			}
		})
	}
}

// incrementingHook sends a command of its own with the context of each that it sees.
type incrementingHook struct{ db *client.Client }

func (incrementingHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (incrementingHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h incrementingHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() == "queuepush" {
			for range 3 { // enough to learn and check a route
				time.Sleep(100 * time.Millisecond)
				h.db.Incr(ctx, "pushes")
			}
		}
		return next(ctx, cmd)
	}
}

func TestAProgramsOwnCommandsStayAtItsNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		ctx := t.Context()
		db.AddHook(incrementingHook{db})
		pushFor(t, db, "warm", 4*time.Second)
		pushes := tap.count(leader, "QUEUEPUSH")
		lock, errLock := client.Acquire(ctx, db, "guard", client.LockConfig{})
		lease, errLease := client.Grant(ctx, db, client.LeaseConfig{})
		if err := errors.Join(errLock, errLease); err != nil || pushes == 0 {
			t.Fatalf("%d pushes were routed (error: %v)", pushes, err)
		}
		conn := db.Conn()
		defer conn.Close()
		err := errors.Join(
			db.Set(ctx, "k", "v", 0).Err(), db.SAdd(ctx, "pool", "a").Err(), db.Do(ctx, "PICK", "pool").Err(),
			db.Do(ctx, "LOCK", "own", "me", 1000).Err(), db.Do(ctx, "UNLOCK", "own", "me").Err(),
			db.Eval(ctx, "return 1", nil).Err(), db.Publish(ctx, "news", "hello").Err(), db.RPush(ctx, "list", "a").Err(),
			lock.Fence(ctx, "APPEND", "k", "w").Err(), lease.Do(ctx, "HSET", "hash", "f", "v").Err(), lease.Revoke(),
			conn.Select(ctx, 1).Err(), client.NewQueue(conn, "selected", client.QueueConfig{}).Push(ctx, "job"),
		)
		if err != nil {
			t.Error(err)
		}
		want := map[string]int{
			"LOCK": 1, "QUEUEPUSH": pushes,
			"INCR": 0, "SET": 0, "SADD": 0, "PICK": 0, "UNLOCK": 0, "EVAL": 0, "PUBLISH": 0, "RPUSH": 0, "FENCE": 0, "LEASE": 0,
		}
		for command, times := range want {
			if got := tap.count(leader, command); got != times || tap.count(follower, command) == 0 {
				t.Errorf("the leader got %s %d times, want %d; the client's node %d times", command, got, times, tap.count(follower, command))
			}
		}
		if err := lock.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// routeFaults are what can become of a request on its way to the leader.
var routeFaults = map[string]func(c *tappedConn, request []byte) (int, error){
	"silent": func(_ *tappedConn, request []byte) (int, error) { return len(request), nil },
	"broken": func(c *tappedConn, request []byte) (int, error) { c.Close(); return c.Conn.Write(request) },
	"reply lost": func(c *tappedConn, request []byte) (int, error) {
		defer c.Close()
		defer time.Sleep(settleTime)
		return c.Conn.Write(request)
	},
	"refused": func(c *tappedConn, request []byte) (int, error) {
		_, err := c.Conn.Write(bytes.Repeat([]byte("*1\r\n$7\r\nREFUSED\r\n"), bytes.Count(request, []byte("\r\n*"))+1))
		return len(request), err
	},
}

func TestAFailingRouteCostsOnlyItsTimeout(t *testing.T) {
	for name, fault := range routeFaults {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, follower, _ := roles(t, c)
				db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{OnOutage: func(err error) { t.Error(err) }})
				for i, op := range routedOperations {
					pushFor(t, db, "warm", 2*time.Second) // the route has recovered by then
					var met atomic.Int32
					tap.spoil.Store(new(func(c *tappedConn, p []byte) (int, error) {
						if c.addr != leader.Addr || !bytes.Contains(p, []byte("\r\n"+op.command+"\r\n")) {
							return c.Conn.Write(p)
						}
						met.Add(1)
						return fault(c, p)
					}))
					began := time.Now()
					err := op.run(t.Context(), db, fmt.Sprint("key", i))
					if took := time.Since(began); err != nil || met.Load() != 1 || took > routeTimeout+settleTime {
						t.Errorf("%s met the fault %d times, and took %v (error: %v)", op.command, met.Load(), took, err)
					}
					tap.spoil.Store(nil)
				}
			})
		})
	}
}

func TestAFailingRouteDoesNotHideALostLock(t *testing.T) {
	for name, fault := range routeFaults {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, follower, _ := roles(t, c)
				db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
				pushFor(t, db, "warm", time.Second)
				lock, err := client.Acquire(t.Context(), db, "door", client.LockConfig{})
				if err := errors.Join(err, requireInt(db.Del(t.Context(), "door"), 1)); err != nil {
					t.Fatal(err)
				}
				tap.spoil.Store(new(func(c *tappedConn, p []byte) (int, error) {
					if c.addr != leader.Addr {
						return c.Conn.Write(p)
					}
					return fault(c, p)
				}))
				if err := lock.Unlock(); !errors.Is(err, client.ErrNotHeld) || tap.count(leader, "UNLOCK") != 1 {
					t.Errorf("Unlock returned %v after %d routed attempts", err, tap.count(leader, "UNLOCK"))
				}
			})
		})
	}
}

func TestALargePushIsNotRouted(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		pushFor(t, db, "warm", time.Second)
		err := client.NewQueue(db, "jobs", client.QueueConfig{}).Push(t.Context(), "large", string(make([]byte, 1<<20)))
		if routed := tap.count(leader, "LARGE"); err != nil || routed != 0 {
			t.Errorf("routed %d times (error: %v)", routed, err)
		}
	})
}

func TestACallThatCannotAffordTheTimeoutIsNotRouted(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		pushFor(t, db, "warm", time.Second)
		for limit, want := range map[time.Duration]int{routeTimeout / 2: 0, 999 * time.Millisecond: 0, 2 * time.Second: 1} {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			before := tap.count(leader, "QUEUEPUSH")
			err := client.NewQueue(db, "jobs", client.QueueConfig{}).Push(ctx, "job")
			if routed := tap.count(leader, "QUEUEPUSH") - before; err != nil || routed != want {
				t.Errorf("with %v left, %d pushes were routed (error: %v), want %d", limit, routed, err, want)
			}
			cancel()
		}
	})
}

func TestARouteGivesWay(t *testing.T) {
	simulate(t, 3, "--maxclients 200", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		setRoundTrips(c, hopTime)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		expectConnections := func(when string, want int) {
			t.Helper()
			if got := tap.connections(leader); got != want {
				t.Errorf("%s: %d connections to the leader, want %d", when, got, want)
			}
		}
		pushFor(t, db, "jobs", time.Second)
		var burst sync.WaitGroup
		for i := range 2 * maxRouted {
			burst.Go(func() { pushFor(t, db, fmt.Sprint("burst", i), time.Millisecond) })
		}
		burst.Wait()
		expectConnections("after a burst", maxRouted)
		pushFor(t, db, "jobs", routeIdle+time.Second)
		expectConnections("with one caller", 1)
		time.Sleep(routeIdle + time.Second)
		expectConnections("when idle", 0)
		pushFor(t, db, "jobs", time.Second)
		expectConnections("when busy again", 1)

		expect(t, leader, "CONFIG SET maxclients 2", "OK")
		pushFor(t, db, "jobs", 3*time.Second)
		expectConnections("while it is short of connections", 0)
		expect(t, leader, "CONFIG SET maxclients 200", "OK")
		pushFor(t, db, "jobs", 15*time.Second)
		expectConnections("afterwards", 1)
		db.Close()
		time.Sleep(settleTime)
		expectConnections("after Close", 0)
	})
}

func TestNothingIsRouted(t *testing.T) {
	for _, c := range []struct {
		name, flags string
		cfg         client.DialConfig
		asks        int // in 70 s; -1 for every second
	}{
		{"stale reads", "--reads stale", client.DialConfig{}, -1},
		{"switched off", "", client.DialConfig{NoRouting: true}, 0},
		{"no permission", "", client.DialConfig{Username: "app", Password: "secret"}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, 3, c.flags, func(t *testing.T, nodes *sim.Cluster) {
				leader, follower, _ := roles(t, nodes)
				expect(t, follower, "ACL SETUSER app on >secret ~* +@all -routes", "OK")
				db, tap := dialTapped(t, follower, nodes.DialContext, c.cfg)
				pushFor(t, db, "jobs", 70*time.Second)
				if routed, asked := tap.count(leader, "QUEUEPUSH"), tap.count(follower, "ROUTES"); routed > 0 || c.asks >= 0 && asked != c.asks {
					t.Errorf("%d pushes were routed, and the client asked %d times", routed, asked)
				}
			})
		})
	}
}

// The nodes' own addresses are of no use behind a port forward or NAT.
func TestUnusableRoutesCostNothing(t *testing.T) {
	type obstacle func(ctx context.Context, c *sim.Cluster, own *cluster.Node) (net.Conn, error)
	for name, dialOther := range map[string]obstacle{
		"refused": func(context.Context, *sim.Cluster, *cluster.Node) (net.Conn, error) {
			return nil, errors.New("connection refused")
		},
		"dropped": func(ctx context.Context, _ *sim.Cluster, _ *cluster.Node) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
		"another process": func(ctx context.Context, c *sim.Cluster, own *cluster.Node) (net.Conn, error) {
			return c.DialContext(ctx, "tcp", own.Addr)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, follower, _ := roles(t, c)
				var attempts atomic.Int32
				dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
					if addr == follower.Addr {
						return c.DialContext(ctx, network, addr)
					}
					attempts.Add(1)
					return dialOther(ctx, c, follower)
				}
				db, tap := dialTapped(t, follower, dial, client.DialConfig{OnOutage: func(err error) { t.Error(err) }})
				if longest := pushFor(t, db, "jobs", 40*time.Second); longest > settleTime {
					t.Errorf("a push took %v", longest)
				}
				if sent := tap.count(leader, "QUEUEPUSH"); sent > 0 || attempts.Load() != 2 {
					t.Errorf("%d pushes and %d connections went to the leader's address, want none and one every 30 s", sent, attempts.Load())
				}
			})
		})
	}
}

func TestRoutedWritesOutlastTheirLeader(t *testing.T) {
	for name, fail := range map[string]func(*sim.Cluster, *sim.Machine){
		"killed":   func(_ *sim.Cluster, m *sim.Machine) { m.Kill() },
		"stopped":  func(_ *sim.Cluster, m *sim.Machine) { m.Interrupt() },
		"frozen":   func(_ *sim.Cluster, m *sim.Machine) { _ = m.SetPaused(true) },
		"isolated": func(c *sim.Cluster, m *sim.Machine) { c.Isolate(m) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				leader, first, second := roles(t, c)
				clients := map[*cluster.Node]*wireTap{}
				var all sync.WaitGroup
				for _, n := range []*cluster.Node{first, second} {
					db, tap := dialTapped(t, n, c.DialContext, client.DialConfig{})
					clients[n] = tap
					all.Go(func() {
						lock, err := client.Acquire(t.Context(), db, "lock:"+n.Name, client.LockConfig{TTL: 4 * time.Second})
						if err != nil {
							t.Error(err)
							return
						}
						if longest := pushFor(t, db, n.Name, 12*time.Second); longest > 3*time.Second {
							t.Errorf("a push took %v", longest)
						}
						if err := lock.Unlock(); err != nil {
							t.Error(err)
						}
					})
				}
				time.Sleep(2 * time.Second)
				fail(c, sim.MachineOf(leader))
				all.Wait()
				if clients[first].count(leader, "QUEUEPUSH") == 0 || clients[first].count(second, "QUEUEPUSH")+clients[second].count(first, "QUEUEPUSH") == 0 {
					t.Error("pushes did not go to the old leader and then to the new one")
				}
			})
		})
	}
}
