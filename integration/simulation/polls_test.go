package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
)

// A poll changes nothing after setup, and does after enable. KEY stands for its key.
type poll struct {
	setup, command, fails string
	enable, succeeds      string
}

var polls = []poll{
	{"SET KEY 1", "SETNX KEY 2", ":0", "DEL KEY", ":1"},
	{"SET KEY 1", "SET KEY 2 NX PX 60000", "nil", "DEL KEY", "OK"},
	{"DEL KEY", "SET KEY 2 XX", "nil", "SET KEY 1", "OK"},
	{"HSET KEY f 1", "HSETNX KEY f 2", ":0", "HDEL KEY f", ":1"},
	{"SADD KEY a", "SADD KEY a", ":0", "SREM KEY a", ":1"},
	{"DEL KEY", "RPOP KEY", "nil", "LPUSH KEY a", "a"},
	{"DEL KEY", "LPOP KEY 2", "nil[]", "LPUSH KEY a", "[a]"},
	{"DEL KEY", "LMOVE KEY {KEY}to LEFT LEFT", "nil", "LPUSH KEY a", "a"},
	{"DEL KEY", "RPOPLPUSH KEY {KEY}to", "nil", "LPUSH KEY a", "a"},
	{"DEL KEY", "SPOP KEY", "nil", "SADD KEY a", "a"},
	{"DEL KEY", "ZPOPMIN KEY", "[]", "ZADD KEY 1 a", "[a 1]"},
	{"DEL KEY", "ZPOPMAX KEY", "[]", "ZADD KEY 1 a", "[a 1]"},
	{"DEL KEY", "LMPOP 2 {KEY}other KEY LEFT", "nil[]", "LPUSH KEY a", "[...[a]]"},
	{"DEL KEY", "ZMPOP 1 KEY MIN", "nil[]", "ZADD KEY 1 a", "[...[[a 1]]]"},
	{"LOCK KEY first 60000", "LOCK KEY second 60000", "nil", "UNLOCK KEY first", ":..."},
	{"RESERVE KEY w PX 60000", "RESERVE KEY w PX 60000", "nil[]", "LPUSH KEY a", "[:...a..."},
}

// eachPoll calls f with each poll on a key of its own, once its setup has been applied everywhere.
func eachPoll(t *testing.T, n *cluster.Node, prefix string, f func(p poll)) {
	t.Helper()
	for i, p := range polls {
		key := strings.NewReplacer("KEY", fmt.Sprint(prefix, i)).Replace
		p.setup, p.command, p.enable = key(p.setup), key(p.command), key(p.enable)
		expect(t, n, p.setup, "...")
		settle()
		f(p)
	}
}

// awaitIdleLog lets a new cluster write its own entries, such as its users and settings.
func awaitIdleLog() { time.Sleep(time.Second) }

func TestFailingPollsNeedNoLogEntry(t *testing.T) {
	for _, reads := range []string{"quorum", "lease", "stale"} {
		simulate(t, 3, "--reads "+reads, func(t *testing.T, c *sim.Cluster) {
			awaitIdleLog()
			leader := c.Leader(t)
			for _, n := range c.Nodes {
				eachPoll(t, leader, n.Addr, func(p poll) {
					before := raftOf(t, leader).Applied
					repeat(t, n, 3, p.command, p.fails)
					connect(t, n).send(p.command, "PING", p.command).receive(p.fails, "PONG", p.fails)
					if entries := raftOf(t, leader).Applied - before; entries > 0 {
						t.Errorf("%s with %s reads: %d entries", p.command, reads, entries)
					}
				})
			}
		})
	}
}

func TestPollsKeepTheirPlaceInAPipeline(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			eachPoll(t, n, n.Addr, func(p poll) {
				connect(t, n).send(p.command, p.enable, p.command).receive(p.fails, "...", p.succeeds)
			})
		}
	})
}

// The follower's replica says that the poll would fail, although a write that lets it succeed has been acknowledged.
func TestPollsAtALaggingFollowerSeeEarlierWrites(t *testing.T) {
	for _, flags := range []string{"--reads quorum", "--reads lease", "--reads stale", "--groups 3"} {
		for _, lag := range []time.Duration{20 * time.Millisecond, 400 * time.Millisecond} {
			t.Run(fmt.Sprint(flags, " ", lag), func(t *testing.T) {
				simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) { pollWithLag(t, c, lag) })
			})
		}
	}
}

func pollWithLag(t *testing.T, c *sim.Cluster, lag time.Duration) {
	leader, follower, _ := roles(t, c)
	for _, mode := range []string{"READWRITE", "READONLY"} {
		conn := connect(t, follower)
		conn.expect(mode, "OK")
		eachPoll(t, leader, mode, func(p poll) {
			conn.expect(p.command, p.fails)
			stop := c.Observe(func(s sim.Step) {
				if s.Stage == testhook.Committed && s.Machine == sim.MachineOf(follower) {
					time.Sleep(lag)
				}
			})
			expect(t, leader, p.enable, "...")
			conn.expect(p.command, p.succeeds)
			stop()
			time.Sleep(3 * lag)
		})
	}
}

// The leader answers a follower's writes, so those never wait for its replica. A poll does, but not for long.
func TestPollsDoNotWaitOutAFollowersLag(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		expect(t, follower, "SET k 1", "OK")
		settle()
		defer c.Observe(func(s sim.Step) {
			if s.Stage == testhook.Committed && s.Machine == sim.MachineOf(follower) {
				time.Sleep(time.Second)
			}
		})()
		expect(t, leader, "SET other 1", "OK")
		requireDuration(t, 0, 150*time.Millisecond, func() { expect(t, follower, "SETNX k 2", ":0") })
		requireDuration(t, 0, 50*time.Millisecond, func() { expect(t, follower, "SETNX k 2", ":0") })
	})
}

// The write that lets a poll succeed has been sent to the same node, but its client has not waited for the commit.
func TestPollsFollowTheWritesOfOtherConnections(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			writer, poller := connect(t, n), connect(t, n)
			// Packets of one network tick have no order.
			for _, commit := range []time.Duration{30 * time.Millisecond, 150 * time.Millisecond} {
				for _, gap := range []time.Duration{time.Millisecond, commit / 2} {
					eachPoll(t, n, fmt.Sprintf("%s/%v/%v/", n.Addr, commit, gap), func(p poll) {
						setSyncTime(c, commit)
						writer.send(p.enable)
						time.Sleep(gap)
						poller.expect(p.command, p.succeeds)
						writer.receive("...")
						setSyncTime(c, time.Millisecond)
					})
				}
			}
		}
	})
}

// Several connections to one node do not wait for replies. Each poll has its effect between the commands around it.
func TestPollsAreNotOvertaken(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			conns := []*testConn{connect(t, n), connect(t, n), connect(t, n)}
			for _, pause := range []time.Duration{20 * time.Millisecond, 150 * time.Millisecond} {
				play := func(lines []string, replies ...string) {
					t.Helper()
					resume := pauseOthers(t, c, n)
					for i, line := range lines {
						conns[i].send(line)
						time.Sleep(2 * time.Millisecond)
					}
					time.Sleep(pause)
					resume()
					for i, reply := range replies {
						conns[i].receive(reply)
					}
				}
				eachPoll(t, n, fmt.Sprintf("%s/%v/", n.Addr, pause), func(p poll) {
					play([]string{p.command, p.enable, p.command}, p.fails, "...", p.succeeds)
				})
				play([]string{"LPUSH {k}from a", "RPOPLPUSH {k}from {k}to", "RPOP {k}to"}, ":1", "a", "a")
				expect(t, n, "SADD set a", ":1")
				settle()
				play([]string{"SREM set a", "SADD set a", "SREM set a"}, ":1", ":1", ":1")
			}
		}
	})
}

func pauseOthers(t *testing.T, c *sim.Cluster, n *cluster.Node) (resume func()) {
	for _, other := range c.Others(n) {
		other.Pause(t)
	}
	return func() {
		for _, other := range c.Others(n) {
			other.Resume(t)
		}
	}
}

// Each case leaves a request of another client without a result, for good.
func TestPollsDoNotWaitForRequestsThatWaitOrHaveEnded(t *testing.T) {
	cases := map[string]func(t *testing.T, c *sim.Cluster, n *cluster.Node){
		"blocked pop": func(t *testing.T, _ *sim.Cluster, n *cluster.Node) { block(t, n, "BLPOP {k}list 0") },
		"lock waiter": func(t *testing.T, _ *sim.Cluster, n *cluster.Node) {
			expect(t, n, "LOCK {k}lock first 600000", ":...")
			block(t, n, "LOCK {k}lock second 600000 WAIT 0")
		},
		"write that timed out": func(t *testing.T, c *sim.Cluster, n *cluster.Node) {
			setSyncTime(c, 2*time.Second)
			writer := connect(t, n).send("SET {k}other 1")
			time.Sleep(10 * time.Millisecond)
			requireDuration(t, 0, 1200*time.Millisecond, func() { expect(t, n, "SETNX k 2", "-...") })
			writer.receive("-...")
			setSyncTime(c, time.Millisecond)
			time.Sleep(2*time.Second + failoverTime)
		},
	}
	for name, leaveRequest := range cases {
		for _, flags := range []string{"", "--groups 3 --replicas 3"} {
			t.Run(name+" "+flags, func(t *testing.T) {
				simulate(t, 3, "--request-timeout 1s "+flags, func(t *testing.T, c *sim.Cluster) {
					_, follower, _ := roles(t, c)
					expect(t, follower, "SET k 1", "OK")
					leaveRequest(t, c, follower)
					settle()
					const commit = 50 * time.Millisecond
					setSyncTime(c, commit)
					requireDuration(t, 0, commit/2, func() { expect(t, follower, "SETNX k 2", ":0") })
				})
			})
		}
	}
}

// However long a commit or a round trip takes, overlapping polls return to one round trip and no entry after a write.
func TestPollsLeaveTheLogOfASlowCluster(t *testing.T) {
	const fast, slow = time.Millisecond, 200 * time.Millisecond
	for _, times := range [][2]time.Duration{{slow, fast}, {fast, slow}, {slow, slow}} {
		sync, roundTrip := times[0], times[1]
		simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
			awaitIdleLog()
			leader, follower, _ := roles(t, c)
			expect(t, leader, "SET k 1", "OK")
			setSyncTime(c, sync)
			for _, n := range []*cluster.Node{leader, follower} {
				conns := make([]*testConn, 40)
				for i := range conns {
					conns[i] = connect(t, n)
				}
				for _, other := range c.Others(n) {
					sim.MachineOf(other).ChangeLink(func(l *simnet.Link) { l.Delay = roundTrip / 2 })
				}
				var before uint64
				conns[0].send("SETNX " + n.Addr + " 1")
				for i, conn := range conns[1:] {
					time.Sleep(slow / 3)
					conn.send("SETNX k 2")
					if i == len(conns)*2/3 {
						before = raftOf(t, n).Applied
					}
				}
				conns[0].receive(":1")
				for _, conn := range conns[1:] {
					conn.receive(":0")
				}
				requireDuration(t, 0, roundTrip+10*fast, func() { conns[0].expect("SETNX k 2", ":0") })
				if entries := raftOf(t, n).Applied - before; entries > 0 {
					t.Errorf("syncs of %v, round trips of %v: %d entries long after the write", sync, roundTrip, entries)
				}
				for _, other := range c.Others(n) {
					sim.MachineOf(other).ChangeLink(func(l *simnet.Link) { l.Delay = 0 })
				}
			}
		})
	}
}

func TestLongPollsGoThroughTheLog(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		awaitIdleLog()
		n := c.Nodes[0]
		expect(t, n, "SADD k a", ":1")
		for words, want := range map[int]uint64{256: 0, 257: 1} {
			before := raftOf(t, n).Applied
			expect(t, n, "SADD k"+strings.Repeat(" a", words-2), ":0")
			if entries := raftOf(t, n).Applied - before; entries != want {
				t.Errorf("%d words take %d entries, want %d", words, entries, want)
			}
		}
	})
}

// An isolated node fails a poll as it does any write. Afterwards polls are again answered without the log.
func TestPollsThroughAnOutage(t *testing.T) {
	simulate(t, 3, "--request-timeout 1s", func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			expect(t, n, "MSET lock 1 kept 1", "OK")
			settle()
			heal := c.Isolate(sim.MachineOf(n))
			requireDuration(t, 0, 1200*time.Millisecond, func() { expect(t, n, "SETNX kept 2", "-...") })
			time.Sleep(failoverTime)
			expect(t, c.Others(n)[0], "DEL lock", ":1")
			refusal := expect(t, n, "INCR other", "-CLUSTERDOWN...")
			requireDuration(t, 0, 1200*time.Millisecond, func() { expect(t, n, "SETNX lock 2", "-"+refusal.Str) })
			heal()
			time.Sleep(failoverTime)
			expect(t, n, "SETNX lock 3", ":1")
			settle()
			before := raftOf(t, n).Applied
			repeat(t, n, 3, "SETNX lock 4", ":0")
			if entries := raftOf(t, n).Applied - before; entries > 0 {
				t.Errorf("%d entries after the outage", entries)
			}
		}
	})
}

func TestPollsCountAsCallsAndAsUses(t *testing.T) {
	simulate(t, 3, "--maxmemory 1gb --maxmemory-policy allkeys-lru", func(t *testing.T, c *sim.Cluster) {
		for _, n := range c.Nodes {
			conn := connect(t, n)
			conn.expect("SET k 1", "OK")
			time.Sleep(time.Minute)
			playLines(`
				CLIENT NO-TOUCH ON -> OK
				SETNX k 2 -> :0
				OBJECT IDLETIME k -> :60
				CLIENT NO-TOUCH OFF -> OK
				CONFIG RESETSTAT -> OK
				SETNX k 2 -> :0
				RPOP absent -> nil
				RPOP absent x -> -ERR...
				INFO stats -> ...keyspace_hits:0...keyspace_misses:0...
				INFO commandstats -> ...cmdstat_rpop:calls=2,...failed_calls=1...cmdstat_setnx:calls=1,...
				OBJECT IDLETIME k -> :0`, conn)
		}
	})
}

func TestPollsRaiseLFUCountersAsReadsDo(t *testing.T) {
	simulate(t, 1, "--maxmemory 1gb --maxmemory-policy allkeys-lfu", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		expect(t, n, "SET k 1", "OK")
		repeat(t, n, 1000, "SETNX k 2", ":0")
		const least = 10 // 19 is usual, and the first four steps take 64 uses on average
		if freq := expect(t, n, "OBJECT FREQ k", ":...").Int; freq < least {
			t.Errorf("the counter is %d after 1,000 polls", freq)
		}
	})
}

// A write can send a poll to the log after its read index has come.
func TestAPollIsOneUseWhicheverWayItTakes(t *testing.T) {
	simulate(t, 3, "--maxmemory 1gb --maxmemory-policy allkeys-lfu --lfu-log-factor 0", func(t *testing.T, c *sim.Cluster) {
		_, follower, _ := roles(t, c)
		poller, writer := connect(t, follower), connect(t, follower)
		poller.expect("SET k 1", "OK")
		before := poller.expect("OBJECT FREQ k", ":...").Int
		const count = 10
		for range count {
			settle()
			resume := pauseOthers(t, c, follower)
			poller.send("SETNX k 2")
			time.Sleep(5 * time.Millisecond)
			writer.send("INCR other")
			time.Sleep(5 * time.Millisecond)
			resume()
			poller.receive(":0")
			writer.receive(":...")
		}
		poller.expect("OBJECT FREQ k", fmt.Sprint(":", before+count))
	})
}

func TestPingAndSelectBetweenWritesShareACommit(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitIdleLog()
		for _, n := range c.Nodes {
			before := raftOf(t, n).Applied
			conn := connect(t, n).send("SET k 0", "PING", "SELECT 1", "SET k 1", "ECHO a", "SELECT 99", "APPEND k 1", "SELECT 2", "SET k 2")
			conn.receive("OK", "PONG", "OK", "OK", "a", "-ERR...", ":2", "OK", "OK")
			settle()
			if entries := raftOf(t, n).Applied - before; entries != 1 {
				t.Errorf("%d entries", entries)
			}
		}
	})
}

// Each command of a pipeline runs in the database that was selected when it was sent, whatever route it takes.
func TestSelectWithinAPipeline(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		keys := keysOfGroups(3)
		for _, n := range c.Nodes {
			for line, reply := range map[string]string{
				"GET A":                     "DB",
				"MGET A B C":                "[DB DB DB]",
				"SET A DB GET":              "DB",
				"SETNX A x; GET A":          ":0; DB",
				"RENAME A B; GET B":         "OK; DB",
				"MULTI; GET A; GET C; EXEC": "OK; QUEUED; QUEUED; [DB DB]",
				`EVAL "return redis.call('get', KEYS[2])" 2 A B`: "DB",
			} {
				var lines, replies []string
				for _, step := range [][2]string{{"MSET A DB B DB C DB", "OK"}, {line, reply}} {
					for _, db := range []string{"0", "1", "2"} {
						fill := strings.NewReplacer(" A", " "+keys[0], " B", " "+keys[1], " C", " "+keys[2], "DB", db).Replace
						lines = append(lines, strings.Split(fill("SELECT DB; "+step[0]), "; ")...)
						replies = append(replies, strings.Split(fill("OK; "+step[1]), "; ")...)
					}
				}
				connect(t, n).send(lines...).receive(replies...)
			}
		}
	})
}

// Every blocking command on keys of two groups takes from its own database.
func TestBlockingAcrossGroupsInEachDatabase(t *testing.T) {
	simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		keys, conn := keysOfGroups(2), connect(t, c.Nodes[0])
		for setup, lines := range map[string][]string{
			"RPUSH @a dbDB":  {"BLPOP @b @a 1", "BRPOP @b @a 1", "BLMPOP 1 2 @b @a LEFT", "BLMOVE @a @b LEFT LEFT 1", "BRPOPLPUSH @a @b 1"},
			"ZADD @a 1 dbDB": {"BZPOPMIN @b @a 1", "BZPOPMAX @b @a 1", "BZMPOP 1 2 @b @a MIN"},
			"XADD @a 1 f dbDB; XGROUP CREATE @a g 0; XGROUP CREATE @b g 0 MKSTREAM": {
				"XREAD BLOCK 1000 STREAMS @b @a 0 0", "XREADGROUP GROUP g c BLOCK 1000 STREAMS @b @a > >",
			},
		} {
			for _, line := range lines {
				for _, wrapper := range []string{"", "ONCE " + strings.Fields(line)[0] + "DB 1 0 "} {
					conn.expect("FLUSHALL", "OK")
					for _, step := range [][2]string{{setup, "..."}, {wrapper + line, "...dbDB..."}} {
						for _, db := range []string{"1", "0"} {
							fill := strings.NewReplacer(" @a", " "+keys[0], " @b", " "+keys[1], "DB", db).Replace
							conn.expect("SELECT "+db, "OK")
							for command := range strings.SplitSeq(step[0], "; ") {
								conn.expect(fill(command), fill(step[1]))
							}
						}
					}
				}
			}
		}
	})
}

func TestPingAndSelectTakeNoTimeFromASlowCommand(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		conn := connect(t, c.Nodes[0])
		conn.send(`SET k "`+sim.Slow(25*time.Millisecond)+`"`, "PING", "SELECT 1", "SELECT 99").receive("OK", "PONG", "OK", "-ERR...")
		playLines(`
			SLOWLOG LEN -> :1
			SLOWLOG GET -> ...SET k...
			INFO commandstats -> ...cmdstat_select:calls=2,usec=0,...failed_calls=1...`, conn)
	})
}
