package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	shortTTL        = time.Second
	longTTL         = 30 * time.Minute      // outlasts a test, but not a clock step
	logTimeRounding = 20 * time.Millisecond // over several leaders
)

// An expiringKind is something that expires. In its commands, KEY and MS are placeholders.
type expiringKind struct {
	name   string
	lease  bool // extended by outages
	create []string
	count  string // replies 1 until it has expired, then 0
	field  string // where the count is, if the reply has several
}

var expiringKinds = []expiringKind{
	{"key", false, []string{"SET KEY v PX MS"}, "EXISTS KEY", ""},
	{"lock", true, []string{"LOCK KEY owner MS"}, "EXISTS KEY", ""},
	{"member", true, []string{"SADD KEY m", "PEXPIREMEMBER KEY m MS"}, "SCARD KEY", ""},
	{"ticket", true, []string{"SADD KEY m", "PICK KEY LEAST PX MS"}, "PICKINFO KEY", "outstanding"},
	{"reservation", true, []string{"LPUSH KEY job", "RESERVE KEY worker PX MS MAXTRIES 1"}, "QUEUEINFO KEY", "reserved"},
}

// A ttlBatch is one of each kind, all with the same TTL.
type ttlBatch struct {
	name    string
	ttl     time.Duration
	created time.Time     // before the first command
	outage  time.Duration // by which its leases must have been extended, at least
}

func createBatch(t *testing.T, n *cluster.Node, name string, ttl time.Duration) ttlBatch {
	t.Helper()
	b := ttlBatch{name: name, ttl: ttl, created: time.Now()}
	for _, k := range expiringKinds {
		for _, command := range k.create {
			n.Do(t, b.args(k, command)...)
		}
	}
	return b
}

func (b ttlBatch) args(k expiringKind, command string) []string {
	return strings.Fields(strings.NewReplacer("KEY", b.name+":"+k.name, "MS", fmt.Sprint(b.ttl.Milliseconds())).Replace(command))
}

// requireNotEarly fails if anything has expired too soon, and returns what is left.
func (b ttlBatch) requireNotEarly(t *testing.T, n *cluster.Node) (left []string) {
	t.Helper()
	for _, k := range expiringKinds {
		want := b.ttl
		if k.lease {
			want += b.outage
		}
		if replyCount(n.Do(t, b.args(k, k.count)...), k.field) > 0 {
			left = append(left, k.name)
		} else if age := time.Since(b.created); age+logTimeRounding < want {
			t.Fatalf("%s: the %s expired within %v, want at least %v", b.name, k.name, age, want)
		}
	}
	return left
}

// requireExpiry waits for everything to expire, and fails if anything does so early.
func (b ttlBatch) requireExpiry(t *testing.T, n *cluster.Node) {
	t.Helper()
	cluster.Poll(t, b.ttl+time.Second, b.name+" to expire", func() error {
		if left := b.requireNotEarly(t, n); len(left) > 0 {
			return fmt.Errorf("%v still there after %v, with a TTL of %v", left, time.Since(b.created), b.ttl)
		}
		return nil
	})
}

// replyCount returns an integer reply, or the named field of a reply or of its last element.
func replyCount(r resp.Reply, field string) int64 {
	if len(r.Elems) == 0 {
		return r.Int
	}
	if i := slices.IndexFunc(r.Elems, func(e resp.Reply) bool { return e.Str == field }); i >= 0 {
		return r.Elems[i+1].Int
	}
	return replyCount(r.Elems[len(r.Elems)-1], field)
}

func remainingTTL(t *testing.T, n *cluster.Node, key string) time.Duration {
	t.Helper()
	return time.Duration(n.Do(t, "PTTL", key).Int) * time.Millisecond
}

// An outage extends leases by no more than its length, and keys not at all.
func TestOutageExtendsLeases(t *testing.T) {
	short.Skip(t)
	const (
		ttl       = 3 * time.Second
		downtime  = 4 * time.Second
		detection = time.Second // a leader may take this long to notice that it lost the quorum
	)
	for name, o := range map[string]struct {
		nodes       int
		spareLeader bool
		begin, end  func(*cluster.Node, cluster.T)
	}{
		"FollowersKilled":   {3, true, (*cluster.Node).Kill, (*cluster.Node).Start},
		"AllKilled":         {3, false, (*cluster.Node).Kill, (*cluster.Node).Start},
		"AllPaused":         {3, false, (*cluster.Node).Pause, (*cluster.Node).Resume},
		"SingleNodeStopped": {1, false, (*cluster.Node).Stop, (*cluster.Node).Start},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, o.nodes, "", func(t *testing.T, c *sim.Cluster) {
				n, victims := c.Leader(t), c.Nodes
				if o.spareLeader {
					victims = c.Others(n)
				}
				createBatch(t, n, "long", longTTL)
				time.Sleep(time.Second)
				lockBefore, keyBefore := remainingTTL(t, n, "long:lock"), remainingTTL(t, n, "long:key")
				short := createBatch(t, n, "short", ttl)
				short.outage = downtime - detection
				for _, v := range victims {
					o.begin(v, t)
				}
				time.Sleep(downtime)
				for _, v := range victims {
					o.end(v, t)
				}
				c.StartAll(t)
				if left := remainingTTL(t, n, "long:lock"); left > lockBefore+logTimeRounding {
					t.Errorf("a lock had %v left before the outage and %v after it", lockBefore, left)
				}
				short.requireExpiry(t, n)
				if left := remainingTTL(t, n, "long:key"); left > keyBefore-downtime {
					t.Errorf("a key had %v left before an outage of %v and %v after it", keyBefore, downtime, left)
				}
				c.RequireEqual(t, 1)
			})
		})
	}
}

// A member without heartbeats expires on all nodes, although the leader dies meanwhile.
func TestSilentMembersLeave(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		connect(t, follower).send("SADD servers alive silent permanent", "PEXPIREMEMBER servers silent 1500").receive(":3", ":1")
		expect(t, follower, "PEXPIREMEMBER servers alive 1500", ":1")
		leader.Kill(t)
		for range 5 {
			expect(t, follower, "PEXPIREMEMBER servers alive 1500", ":1")
			time.Sleep(time.Second)
		}
		expect(t, follower, "EXPIREMEMBER servers alive 60", ":1")
		c.StartAll(t)
		for _, n := range c.Nodes {
			expect(t, n, "SMISMEMBER servers alive silent permanent", "[:1 :0 :1]")
			if expect(t, n, "PICK servers", "...").Str == "silent" {
				t.Errorf("%s picked the expired member", n.Name)
			}
		}
		c.RequireEqual(t, 1)
	})
}

// Each backlog takes 30 log entries. A read waits for it only if it reads from it, and never sees what is due.
func TestABacklogOfExpiryDelaysOnlyItsReaders(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		time.Sleep(10 * time.Second) // the leaders spread, which stops the members' clock
		for i, backlog := range []struct{ add, hidden, waits, want string }{
			{"redis.call('SET', k .. i, 1, 'PX', 1000)", "EXISTS {a}k1 {a}k30000", "DBSIZE", ":1"},
			{"redis.call('HSETEX', k, 'PX', 1000, 'FIELDS', 1, i, 1)", "", "HLEN {a}k", ":1"},
			{"redis.call('SADD', k, i) redis.call('PEXPIREMEMBER', k, i, 1000)", "", "SMEMBERS {a}k", "[stays]"},
			{"redis.call('ZADD', k, 1, i) redis.call('PEXPIREMEMBER', k, i, 1000)", "", "EVAL_RO \"return redis.call('ZCARD', KEYS[1])\" 1 {a}k", ":1"},
		} {
			n := c.Nodes[i%3]
			reader := connect(t, n)
			playLines("FLUSHALL -> OK\nSET {a}other 1 -> OK", reader)
			stays := "local i = 'stays' " + strings.ReplaceAll(backlog.add, "1000", "9000000")
			if backlog.hidden != "" {
				stays = ""
			}
			reader.expect(`EVAL "local k = KEYS[1] for i = 1, 30000 do `+backlog.add+` end `+stays+`" 1 {a}k`, "...")
			time.Sleep(time.Second)
			began := time.Now()
			reader.expect("GET {a}other", "1")
			if backlog.hidden != "" {
				reader.expect(backlog.hidden, ":0")
			}
			unrelated := time.Since(began)
			reader.expect(backlog.waits, backlog.want)
			if all := time.Since(began); unrelated > all/3 {
				t.Errorf("%s, %s: other reads took %v of the backlog's %v", n.Name, backlog.waits, unrelated, all)
			}
		}
	})
}
