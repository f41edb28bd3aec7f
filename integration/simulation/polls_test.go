package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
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
