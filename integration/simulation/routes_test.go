package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// A wireTap counts the commands that a client sends to each address.
type wireTap struct {
	mu   sync.Mutex
	sent map[string][]byte
}

type tappedConn struct {
	net.Conn
	tap  *wireTap
	addr string
}

func (c tappedConn) Write(p []byte) (int, error) {
	c.tap.mu.Lock()
	c.tap.sent[c.addr] = append(c.tap.sent[c.addr], bytes.ToUpper(p)...)
	c.tap.mu.Unlock()
	return c.Conn.Write(p)
}

// dialTapped returns a client of one node, which is closed when the test ends.
func dialTapped(t *testing.T, n *cluster.Node, dial dialFunc, cfg client.DialConfig) (*client.Client, *wireTap) {
	t.Helper()
	tap := &wireTap{sent: map[string][]byte{}}
	cfg.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return tappedConn{conn, tap, addr}, nil
	}
	db, err := client.Dial(t.Context(), []string{n.Addr}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db, tap
}

func (w *wireTap) count(n *cluster.Node, command string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Count(w.sent[n.Addr], []byte("\r\n"+command+"\r\n"))
}

// countFor increments a counter every 50 ms, checks each reply, and returns the longest call.
func countFor(t *testing.T, db *client.Client, key string, length time.Duration) (longest time.Duration) {
	t.Helper()
	last, _ := db.Get(t.Context(), key).Int64()
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		began := time.Now()
		n, err := db.Incr(t.Context(), key).Result()
		if last++; err != nil || n != last {
			t.Fatalf("INCR = %d (error: %v), want %d", n, err, last)
		}
		longest = max(longest, time.Since(began))
	}
	return longest
}

func TestRoutesCommand(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		conn := connect(t, c.Nodes[0])
		reply := conn.expect("ROUTES", "[:...]").Elems
		for _, key := range keysOfGroups(3) {
			group := int(reply[1].Str[ring.SlotOf(key)])
			var want string
			for _, n := range c.Nodes {
				if r, _ := n.Raft(group + 1); r.Role == "leader" {
					want = fmt.Sprintf("[%s :%d]", strings.Replace(n.Addr, ":", " :", 1), connect(t, n).id()>>24)
					if n == conn.node {
						want = "nil"
					}
				}
			}
			if got := formatReply(reply[2].Elems[group]); got != want || group+1 != int(ring.New(3).Owner(ring.SlotOf(key))) {
				t.Errorf("%s is in group %d at %s, want %s", key, group+1, got, want)
			}
		}
		conn.expect(fmt.Sprint("ROUTES ", reply[0].Int), "[:... nil [...]]")
		conn.expect("ROUTES soon", "-ERR value is not an integer...")
		conn.expect("ROUTES 1 2", "-ERR syntax error...; usage: ROUTES [epoch]")
	})
}

func TestRoutesAreWithheld(t *testing.T) {
	for _, flags := range []string{"--reads stale", "--max-feature-version 6"} {
		t.Run(flags, func(t *testing.T) {
			simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
				_, follower, _ := roles(t, c)
				db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
				countFor(t, db, "n", 3*time.Second)
				if sent := tap.count(c.Leader(t), "INCR"); sent > 0 {
					t.Errorf("the leader got %d writes", sent)
				}
			})
		})
	}
}

func TestOnlyWritesAreRouted(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		ctx := t.Context()
		countFor(t, db, "n", time.Second)
		db.Set(ctx, "k", "v", 0)
		db.Get(ctx, "k")
		db.Publish(ctx, "news", "hello")
		db.BRPop(ctx, time.Second, "empty")
		for command, want := range map[string]int{"SET": 1, "GET": 0, "PUBLISH": 0, "BRPOP": 0} {
			if got := tap.count(leader, command); got != want {
				t.Errorf("the leader got %s %d times, want %d", command, got, want)
			}
		}
	})
}

// Each awaited write goes to another group. The events of the slower ones could be overtaken.
func TestRoutingKeepsTheOrderOfMessages(t *testing.T) {
	for _, events := range []string{"Ex", "E$"} {
		simulate(t, 3, "--groups 3 --notify-keyspace-events "+events, func(t *testing.T, c *sim.Cluster) {
			awaitSpreadLeaders()
			db, tap := dialTapped(t, c.Nodes[0], c.DialContext, client.DialConfig{})
			for _, key := range keysOfGroups(3) {
				countFor(t, db, key, 300*time.Millisecond)
				db.Eval(t.Context(), "return redis.call('PUBLISH', 'news', 1)", []string{key})
			}
			other := c.Nodes[1]
			if writes, scripts := tap.count(other, "INCR"), tap.count(other, "EVAL"); (writes > 0) != (events == "Ex") || scripts > 0 {
				t.Errorf("with the events %s, %d writes and %d scripts were routed", events, writes, scripts)
			}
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
				if longest := countFor(t, db, "n", 40*time.Second); longest > settleTime {
					t.Errorf("a write took %v", longest)
				}
				if sent := tap.count(leader, "INCR"); sent > 0 || attempts.Load() != 2 {
					t.Errorf("%d writes and %d connections went to the leader's address, want none and one every 30 s", sent, attempts.Load())
				}
			})
		})
	}
}

func TestRoutingCanBeSwitchedOff(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{NoRouting: true})
		countFor(t, db, "n", 3*time.Second)
		if tap.count(leader, "INCR") > 0 || tap.count(follower, "ROUTES") > 0 {
			t.Error("the client routes")
		}
	})
}

func TestRoutesAreNotAskedForWithoutPermission(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		_, follower, _ := roles(t, c)
		expect(t, follower, "ACL SETUSER app on >secret ~* +@all -routes", "OK")
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{Username: "app", Password: "secret"})
		countFor(t, db, "n", 70*time.Second)
		if asked := tap.count(follower, "ROUTES"); asked != 1 {
			t.Errorf("the client asked %d times, want once", asked)
		}
	})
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
						if longest := countFor(t, db, n.Name, 12*time.Second); longest > 3*time.Second {
							t.Errorf("a write took %v", longest)
						}
						if err := lock.Unlock(); err != nil {
							t.Error(err)
						}
					})
				}
				time.Sleep(2 * time.Second)
				fail(c, sim.MachineOf(leader))
				all.Wait()
				if clients[first].count(leader, "INCR") == 0 || clients[first].count(second, "INCR")+clients[second].count(first, "INCR") == 0 {
					t.Error("writes did not go to the old leader and then to the new one")
				}
			})
		})
	}
}

// A script's message could overtake the subscription, which goes through the client's node.
func TestRoutingPausesAfterASubscription(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		setRoundTrips(c, hopTime)
		db, tap := dialTapped(t, follower, c.DialContext, client.DialConfig{})
		countFor(t, db, "n", time.Second)
		subscription := db.Subscribe(t.Context(), "news")
		defer subscription.Close()
		time.Sleep(time.Millisecond)
		if got := db.Eval(t.Context(), "return redis.call('PUBLISH', 'news', 1)", []string{"k"}).Val(); got != int64(1) {
			t.Errorf("the message reached %v subscribers, want 1", got)
		}
		before := tap.count(leader, "INCR")
		if countFor(t, db, "n", 2*time.Second); tap.count(leader, "INCR") == before {
			t.Error("routing did not resume")
		}
	})
}

// All handlers end at the same ticks. However they are scheduled, three requests then take them all.
func TestWorkersShareTheirRequests(t *testing.T) {
	const concurrency, jobs, tick = 50, 1000, 100 * time.Millisecond
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		db, tap := dialTapped(t, c.Nodes[0], c.DialContext, client.DialConfig{})
		queue, operator := client.NewQueue(db, "jobs", client.QueueConfig{}), c.Nodes[1]
		if err := queue.Push(t.Context(), strings.Fields(strings.Repeat("job ", jobs))...); err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var handled atomic.Int32
		err := queue.Work(ctx, concurrency, func(context.Context, client.Item) error {
			if handled.Add(1) == jobs/2 {
				stop()
			}
			time.Sleep(time.Until(time.Now().Truncate(tick).Add(tick)))
			return nil
		})
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		// Whatever was reserved has been handled and acknowledged.
		expect(t, operator, "LLEN jobs", fmt.Sprint(":", jobs-handled.Load()))
		expect(t, operator, "RESERVEDSCAN jobs 0", "[0 []]")
		requests := 0
		for _, n := range c.Nodes {
			requests += tap.count(n, "ACK") + tap.count(n, "RESERVE")
		}
		if handled.Load() >= jobs/2+concurrency || requests > jobs/4 {
			t.Errorf("%d jobs took %d commands, want under %d jobs and %d commands", handled.Load(), requests, jobs/2+concurrency, jobs/4)
		}
	})
}

func TestIdleWorkersShareABurst(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		ctx, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		defer workers.Wait()
		defer stop()
		var running [3]atomic.Int32
		for i := range running {
			db, _ := dialTapped(t, c.Nodes[0], c.DialContext, client.DialConfig{})
			workers.Go(func() {
				client.NewQueue(db, "jobs", client.QueueConfig{}).Work(ctx, 64, func(_ context.Context, item client.Item) error {
					if item.Value == "long" {
						running[i].Add(1)
						<-ctx.Done()
					}
					return nil
				})
			})
		}
		push := func(jobs string) {
			time.Sleep(100 * time.Millisecond)
			expect(t, c.Nodes[1], "LPUSH jobs"+jobs, ":...")
			time.Sleep(100 * time.Millisecond)
		}
		for range running { // each learns that the items are small
			push(" short")
		}
		for _, step := range []struct{ jobs, each int }{{3, 1}, {300, 64}} {
			push(strings.Repeat(" long", step.jobs))
			for i := range running {
				if got := int(running[i].Load()); got != step.each {
					t.Errorf("after %d jobs, worker %d runs %d, want %d", step.jobs, i, got, step.each)
				}
			}
		}
	})
}
