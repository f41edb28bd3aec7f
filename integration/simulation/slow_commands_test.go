package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

// A rawHold has the commands for one hold of a client without a package.
type rawHold struct {
	renew  string // takes EARLY
	exists string // a read whose reply has the holder's name
	remove []string
}

const rawHolder = "the-holder"

var rawHoldKinds = map[string]func(c *testConn, key string, ms int64) rawHold{
	"lock": func(c *testConn, key string, ms int64) rawHold {
		lock := fmt.Sprint("LOCK ", key, " ", rawHolder, " ", ms)
		renew := fmt.Sprint(lock, " TOKEN ", c.expect(lock, ":...").Int, " EXCLUSIVE")
		return rawHold{renew, "LOCKINFO " + key, []string{"DEL " + key, lock + " SHARED"}}
	},
	"reservation": func(c *testConn, key string, ms int64) rawHold {
		c.expect("RPUSH "+key+" job", ":1")
		reserved := c.expect(fmt.Sprint("RESERVE ", key, " ", rawHolder, " PX ", ms), "[...]")
		item := fmt.Sprint(key, " ", reserved.Elems[0].Int)
		return rawHold{fmt.Sprint("EXTEND ", item, " PX ", ms), "RESERVEDSCAN " + key + " 0", []string{"NACK " + item}}
	},
	"lease": func(c *testConn, _ string, ms int64) rawHold {
		id := c.expect(fmt.Sprint("LEASE GRANT ", ms, " NAME ", rawHolder), "...").Str
		return rawHold{"LEASE RENEW " + id, "LEASE INFO " + id, []string{"LEASE REVOKE " + id}}
	},
	"member": func(c *testConn, key string, ms int64) rawHold {
		member := key + " " + rawHolder
		renew := fmt.Sprint("PEXPIREMEMBER ", member, " ", ms, " LEASE 0")
		c.send("SADD "+member, renew).receive(":1", ":1")
		return rawHold{renew, "SMEMBERS " + key, []string{"SREM " + member}}
	},
}

// ask is for goroutines other than the test's. It returns a formatted reply.
func (c *testConn) ask(line string) string {
	c.Timeout = time.Minute
	reply, err := c.Do(splitCommand(line)...)
	if err != nil {
		c.t.Errorf("%s: %v", line, err)
	}
	return formatReply(reply)
}

func (c *testConn) askInTransaction(line string) string {
	c.ask("MULTI")
	c.ask(line)
	return strings.Trim(c.ask("EXEC"), "[]")
}

func isConfirmation(reply string) bool {
	return reply == "COMMITTED" || strings.HasPrefix(reply, ":") && reply != ":0"
}

// renewEarlyUntil requires each renewal to be confirmed within nine tenths of the TTL after the one before
// it was sent. It returns when the last was sent.
func (h rawHold) renewEarlyUntil(c *testConn, ttl time.Duration, end time.Time) time.Time {
	for last := time.Now(); ; {
		sent := time.Now()
		if reply := c.ask(h.renew + " EARLY"); !isConfirmation(reply) || time.Since(last) > ttl*9/10 {
			c.t.Errorf("not kept: %s got %s, %v after the renewal before it", h.renew, reply, time.Since(last))
			return sent
		}
		if last = sent; !sent.Before(end) {
			return sent
		}
		time.Sleep(min(time.Until(sent.Add(ttl/3)), time.Until(end))) // the interval of renewals
	}
}

// awaitEnd returns when a read shows that the hold has ended, or after a limit.
func (h rawHold) awaitEnd(c *testConn, limit time.Duration) {
	for end := time.Now().Add(limit); time.Now().Before(end) && strings.Contains(c.ask(h.exists), rawHolder); {
		time.Sleep(100 * time.Millisecond) // the interval of polls
	}
}

// slowScript is slowWrite as a command that apply knows may be slow.
func slowScript(tag string, d time.Duration) string {
	return fmt.Sprintf(`EVAL "for i = 1, 9000 do end redis.call('SET', KEYS[1], 1)" 1 %sslow "%s"`, tag, sim.Slow(d))
}

// startSlowCommands repeats a pipeline until stop is called.
func startSlowCommands(t *testing.T, n *cluster.Node, rest time.Duration, lines ...string) (stop func()) {
	c, stopped, done := connect(t, n), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			for _, line := range lines {
				c.ask(line)
			}
			select {
			case <-stopped:
				return
			case <-time.After(rest):
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
	}
}

// awaitSpreadLeaders waits for the transfers that follow a start. A new leader cannot serve during a slow command.
func awaitSpreadLeaders() { time.Sleep(10 * time.Second) }

// eachRawHold takes count holds of each kind in the first group and in another, and runs a client for each.
func eachRawHold(t *testing.T, c *sim.Cluster, ttl time.Duration, count int, client func(i int, conn *testConn, h rawHold)) *sync.WaitGroup {
	var clients sync.WaitGroup
	for _, kind := range slices.Sorted(maps.Keys(rawHoldKinds)) {
		for _, tag := range keysOfGroups(3)[:2] {
			for i := range count {
				conn := connect(t, c.Nodes[i%len(c.Nodes)])
				h := rawHoldKinds[kind](conn, fmt.Sprint(tag, kind, time.Now().UnixNano()), ttl.Milliseconds())
				clients.Go(func() { client(i, conn, h) })
			}
		}
	}
	return &clients
}

// The holders die at several points of a command.
func TestHoldsAreKeptAndFreedInASeriesOfSlowCommands(t *testing.T) {
	const ttl, deaths = 2 * time.Second, 3
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		for _, ms := range []time.Duration{350, 900, 1500, 2100, 5000} {
			length := ms * time.Millisecond
			first := time.Now().Add(length)
			holders := eachRawHold(t, c, ttl, deaths, func(i int, conn *testConn, h rawHold) {
				died := h.renewEarlyUntil(conn, ttl, first.Add(length*time.Duration(i)/deaths))
				h.awaitEnd(conn, 2*ttl+length)
				if took := time.Since(died); took < ttl-time.Millisecond || took > 2*ttl+length {
					t.Errorf("commands of %v: %s lasted %v", length, h.renew, took)
				}
			})
			stop := startSlowCommands(t, c.Nodes[1], 0, slowScript(keysOfGroups(3)[0], length))
			holders.Wait()
			stop()
		}
		time.Sleep(ttl) // more than expiry waits after a slow command
		eachRawHold(t, c, ttl, 1, func(_ int, conn *testConn, h rawHold) {
			requireDuration(t, ttl-settleTime, ttl+3*settleTime, func() { h.awaitEnd(conn, 2*ttl) })
		}).Wait()
	})
}

// The gap between long commands is open to all others, so none waits for two, and a worker can finish its item.
func TestOtherWritesRunBetweenLongCommands(t *testing.T) {
	const length = 4 * time.Second
	tag := keysOfGroups(3)[0]
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		worker := connect(t, c.Nodes[0])
		item := rawHoldKinds["reservation"](worker, tag+"jobs", 2000)
		defer startSlowCommands(t, c.Nodes[1], 0, slowScript(tag, length))()
		settle()
		worker.expect(item.remove[0], ":1")
		var writers sync.WaitGroup
		defer writers.Wait()
		for i, line := range []string{"SET @a 1", "SUNIONSTORE @b @c", `EVAL "redis.call('INCR', KEYS[1])" 1 @d`, "LEASE GRANT 60000"} {
			conn := connect(t, c.Nodes[i%2])
			writers.Go(func() {
				for range 4 {
					time.Sleep(time.Second) // into a command
					requireDuration(t, 0, length+2*settleTime, func() { conn.ask(strings.ReplaceAll(line, "@", tag)) })
				}
			})
		}
	})
}

// The default TTL renews less often than a silent leader is given up.
func TestEarlyRenewalsAtAnyTTL(t *testing.T) {
	const length = 45 * time.Second
	for _, ttl := range []time.Duration{2 * time.Second, 10 * time.Second, 30 * time.Second} {
		simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
			awaitSpreadLeaders()
			_, follower, other := roles(t, c)
			holder := connect(t, follower)
			h := rawHoldKinds["lock"](holder, "key", ttl.Milliseconds())
			block(t, other, slowWrite("", length))
			h.renewEarlyUntil(holder, ttl, time.Now().Add(length+ttl))
		})
	}
}

// These holders wait for each reply, and then for a third of the TTL. Every second one uses MULTI.
func TestRenewalsWithoutEarlyAreKeptAndFreed(t *testing.T) {
	const ttl, length = 7 * time.Second, 8 * time.Second
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		end := time.Now().Add(2 * length)
		holders := eachRawHold(t, c, ttl, 4, func(i int, conn *testConn, h rawHold) {
			ask := conn.ask
			if i%2 == 1 {
				ask = conn.askInTransaction
			}
			for pause := ttl * time.Duration(i) / 12; time.Now().Before(end); pause = ttl / 3 {
				time.Sleep(pause)
				if reply := ask(h.renew); !isConfirmation(reply) {
					t.Errorf("not kept: %s got %s", h.renew, reply)
					return
				}
			}
			requireDuration(t, ttl-time.Second, 2*ttl+length, func() { h.awaitEnd(conn, 2*ttl+length) })
		})
		defer startSlowCommands(t, c.Nodes[1], 0, slowScript(keysOfGroups(3)[0], length))()
		holders.Wait()
	})
}

// A renewal is refused in apply while its client has got COMMITTED. In the next command, no node may confirm it.
func TestARefusedRenewalIsNotConfirmedAgain(t *testing.T) {
	const length = 500 * time.Millisecond
	tags := keysOfGroups(3)
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		operator := connect(t, c.Nodes[0])
		during := func(busy []string, f func()) {
			operator.send(busy...)
			settle()
			f()
			for range busy {
				operator.receive("...")
			}
			time.Sleep(length) // a transaction may reply before its last step
		}
		for kind, acquire := range rawHoldKinds {
			for i := range 4 {
				key := fmt.Sprint(tags[0], kind, i)
				h := acquire(operator, key, 60_000)
				busy := []string{slowWrite(tags[0], length)}
				switch {
				case i/2 >= len(h.remove):
					continue
				case kind == "lease":
					busy = []string{slowWrite("{"+strings.Fields(h.renew)[2]+"}", length)}
				case i%2 == 1: // with several groups, this holds the key
					busy = []string{"MULTI", "TTL " + key, slowWrite(tags[1], length), "EXEC"}
				}
				operator.expect(h.remove[i/2], "...")
				during(busy, func() { expect(t, c.Nodes[0], h.renew+" EARLY", "...") })
				refusal := formatReply(operator.expect(h.renew, "..."))
				for _, n := range c.Nodes {
					during(busy, func() {
						began := time.Now()
						expect(t, n, strings.Replace(h.renew, " 60000", " 50000", 1)+" EARLY", refusal)
						if took := time.Since(began); took > length/2 {
							t.Errorf("%s: %s took %v behind %q", n.Name, h.renew, took, busy)
						}
					})
				}
				if kind == "member" {
					operator.expect("SADD "+key+" "+rawHolder, ":1")
					operator.expect(h.renew+" EARLY", ":1")
					during(busy, func() { expect(t, c.Nodes[1], h.renew+" EARLY", "COMMITTED") })
				}
			}
		}
	})
}

// The renewals are applied when the transaction ends, but count from when they were confirmed.
func TestEarlyRenewalsOfAHeldKey(t *testing.T) {
	const ttl, length = 3 * time.Second, 8 * time.Second
	tags := keysOfGroups(2)
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		holder, other := connect(t, c.Nodes[0]), connect(t, c.Nodes[0])
		for _, kind := range []string{"lock", "member", "reservation"} {
			h := rawHoldKinds[kind](holder, tags[0]+kind, ttl.Milliseconds())
			other.send("MULTI", "TTL "+tags[0]+kind, slowWrite(tags[1], length), "EXEC")
			h.renewEarlyUntil(holder, ttl, time.Now().Add(length-time.Second))
			requireDuration(t, ttl-settleTime, ttl+3*settleTime, func() { h.awaitEnd(holder, 2*ttl) })
			other.receive("OK", "QUEUED", "QUEUED", "[...]")
		}
	})
}

// Each transaction keeps all commands out of all groups.
func TestHoldsOfTheKeyspaceDoNotAddUp(t *testing.T) {
	const ttl = 2 * time.Second
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		for _, length := range []time.Duration{100 * time.Millisecond, 900 * time.Millisecond} {
			holders := eachRawHold(t, c, ttl, 1, func(_ int, conn *testConn, h rawHold) {
				requireDuration(t, ttl-settleTime, 2*ttl+length, func() { h.awaitEnd(conn, 2*ttl+length) })
			})
			stop := startSlowCommands(t, c.Nodes[1], 0, "MULTI", "SWAPDB 1 2", slowWrite(keysOfGroups(3)[2], length), "EXEC")
			holders.Wait()
			stop()
		}
	})
}

// One entry ends only a batch of leases, and the next batch must not wait for another slow command. At this
// length, the times for which the commands postpone expiry overlap.
func TestManyLeasesEndInASeriesOfSlowCommands(t *testing.T) {
	const ttl, length, clients, leasesEach = 2 * time.Second, 900 * time.Millisecond, 50, 60
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		var conns []*testConn
		for range clients {
			grants := slices.Repeat([]string{fmt.Sprint("LEASE GRANT ", ttl.Milliseconds())}, leasesEach)
			conns = append(conns, connect(t, c.Nodes[0]).send(grants...))
		}
		var renewals []string // of the second group
		owners := ring.New(2)
		for _, conn := range slices.Repeat(conns, leasesEach) {
			if id := conn.receive("...").Str; owners.Owner(ring.SlotOf(id)) == 2 {
				renewals = append(renewals, "LEASE RENEW "+id)
			}
		}
		defer startSlowCommands(t, c.Nodes[0], 0, slowWrite(keysOfGroups(2)[0], length))()
		time.Sleep(2*ttl + length) // the bound
		conns[0].send(renewals...).receive(slices.Repeat([]string{"-NOLEASE ..."}, len(renewals))...)
	})
}

func TestHeartbeatOfOneLease(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		grant := func() string { return conn.expect("LEASE GRANT 600000", "...").Str }
		for _, add := range []string{"SADD pool m", "ZADD pool 1 m", "HSET pool m v"} {
			playLines(strings.NewReplacer("@old", grant(), "@new", grant(), "@add", add).Replace(`
				PEXPIREMEMBER pool m 5000 LEASE 0 -> :0
				LEASE DO @old @add -> :1
				PEXPIREMEMBER pool m 5000 LEASE @old EARLY -> :1
				PEXPIREMEMBER pool m 1 LEASE 0 -> :0
				LEASE DO @new @add -> :0
				PEXPIREMEMBER pool m 90000 LEASE @new -> :1
				PEXPIREMEMBER pool m 5000 LEASE @old EARLY -> :0
				@add -> :0
				PEXPIREMEMBER pool m 70000 LEASE 0 -> :1
				PEXPIREMEMBER pool m 5000 LEASE @new -> :0
				TTL pool m -> :70
				PEXPIREMEMBER pool m soon LEASE @new -> -ERR ...
				PEXPIREMEMBER pool m 5000 LEASE mine -> -ERR LEASE takes ...
				PEXPIREMEMBER pool m 5000 LEASE -> -ERR wrong number of arguments ...
				SET pool text -> OK
				PEXPIREMEMBER pool m 5000 LEASE @new -> -WRONGTYPE ...
				DEL pool -> :1`), conn)
		}
	})
}
