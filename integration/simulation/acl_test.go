package simulation

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

const (
	keyDenied     = "-NOPERM No permissions to access a key"
	wrongPassword = "-WRONGPASS invalid username-password pair or user is disabled."
)

func login(t *testing.T, n *cluster.Node, userAndPassword string) *testConn {
	t.Helper()
	c := connect(t, n)
	c.expect("AUTH "+userAndPassword, "OK")
	return c
}

func newUser(t *testing.T, n *cluster.Node, name, rules string) *testConn {
	t.Helper()
	expect(t, n, "ACL SETUSER "+name+" on >secret "+rules, "OK")
	return login(t, n, name+" secret")
}

// A new user can log in on every node at once, and survives restarts, snapshots and failovers.
func TestUsersOfTheCluster(t *testing.T) {
	simulate(t, 3, "--snapshot-entries 50", func(t *testing.T, c *sim.Cluster) {
		for i := range 20 {
			user := fmt.Sprint("user", i)
			expect(t, c.Nodes[0], "ACL SETUSER "+user+" on >sesame ~k* +@read +@write +@connection", "OK")
			for _, n := range c.Nodes {
				login(t, n, user+" sesame").send("SET k1 v", "SET other v", "ACL WHOAMI").
					receive("OK", keyDenied, "-NOPERM User "+user+" has no permissions to run the 'acl|whoami' command")
			}
		}
		repeat(t, c.Nodes[0], 200, "INCR n", ":...")
		c.KillAll(t)
		c.StartAll(t)
		for _, n := range c.Nodes {
			login(t, n, "user7 sesame").send("GET k1", "GET n").receive("v", keyDenied)
			expect(t, n, "AUTH user7 other", wrongPassword)
		}
		leader, follower, _ := roles(t, c)
		leader.Kill(t)
		expect(t, follower, "ACL DELUSER user7", ":1")
		expect(t, follower, "FLUSHALL", "OK")
		c.StartAll(t)
		settle()
		for _, n := range c.Nodes {
			expect(t, n, "AUTH user7 sesame", wrongPassword)
			login(t, n, "user8 sesame")
		}
		c.RequireEqual(t, 1)
	})
}

// A change on one node reaches the transactions, subscriptions and blocked commands of another.
func TestConnectionsFollowTheirUsers(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		admin, n := connect(t, c.Nodes[0]), c.Nodes[1]
		change := func(rules string) {
			admin.expect("ACL SETUSER eve "+rules, "OK")
			settle()
		}
		change("on >x ~k* &news &n* +@all")
		eve, queued := login(t, n, "eve x"), login(t, n, "eve x")
		queued.send("MULTI", "SET k1 1", "PING").receive("OK", "QUEUED", "QUEUED")
		change("-ping")
		eve.expect("PING", "-NOPERM User eve has no permissions to run the 'ping' command")
		queued.expect("EXEC", "[OK -NOPERM ACLs rules changed...]")

		channel, pattern := login(t, n, "eve x"), login(t, n, "eve x")
		channel.expect("SUBSCRIBE news", "[subscribe news :1]")
		pattern.expect("PSUBSCRIBE n*", "[psubscribe n* :1]")
		change("resetchannels &news")
		pattern.requireClosed()
		admin.expect("PUBLISH news still", ":1")
		channel.receive("[message news still]")
		change("resetchannels")
		channel.requireClosed()

		killed := login(t, n, "eve x")
		if list := n.Do(t, "CLIENT", "LIST").Str; strings.Count(list, " user=eve ") != 3 {
			t.Errorf("want three connections of eve:\n%s", list)
		}
		expect(t, n, fmt.Sprint("CLIENT KILL USER eve ID ", killed.id()), ":1")
		killed.requireClosed()

		waiter := login(t, n, "eve x").block("BLPOP kq 0")
		change("resetkeys ~other")
		waiter.receive(keyDenied)
		waiter.block("BLPOP other 0")
		admin.expect("ACL DELUSER eve", ":1")
		waiter.requireClosed()
		eve.requireClosed()
	})
}

// A node that resumes learns of a deleted user before it runs what that user has sent meanwhile.
func TestDeletedUserAtAPausedNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, paused, _ := roles(t, c)
		admin := connect(t, leader)
		for _, command := range []string{
			"SET k evil", "GET k", "EVAL return(redis.call('get','k')) 0", "BLPOP list 1",
			"ACL SETUSER eve on nopass ~* &* +@all", "CONFIG SET requirepass evil", "CONFIG SET maxmemory 1",
		} {
			admin.expect("ACL SETUSER eve on >x ~* &* +@all", "OK")
			eve := login(t, paused, "eve x")
			paused.Pause(t)
			admin.send("ACL DELUSER eve", "SET k new", "DEL list", "RPUSH list new").receive(":1", "OK", ":...", ":1")
			eve.send(command)
			time.Sleep(1100 * time.Millisecond) // a node trusts its users for a second after it heard from the leader
			paused.Resume(t)
			if reply, err := eve.Receive(); err == nil && !strings.HasPrefix(reply.Str, "NOPERM") {
				t.Errorf("%s: got %s", command, formatReply(reply))
			}
			admin.send("GET k", "ACL USERS", "LLEN list", "CONFIG GET requirepass", "CONFIG GET maxmemory").
				receive("new", "[default]", ":1", "[requirepass ]", "[maxmemory 0]")
		}
	})
}

// Every replica checks a script against its caller's rules. Only the caller's node logs the denials.
func TestScriptsFollowACLRules(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		const failure, readSecret = "-ERR ACL failure in script: ", ` "return redis.call('get', 'secret')" 0`
		const scriptKeyDenied = failure + "No permissions to access a key..."
		admin := connect(t, c.Nodes[0])
		admin.expect("ACL SETUSER eve on >x ~k* +eval +eval_ro +fcall +fence +get +set +multi +exec +publish &news", "OK")
		admin.expect("FUNCTION LOAD \"#!lua name=lib\nredis.register_function('peek', function() return redis.call('get', 'secret') end)\"", "lib")
		admin.expect("SET secret hidden", "OK")
		fence := fmt.Sprint("FENCE k ", admin.expect("LOCK k eve 600000", ":...").Int)
		eve := login(t, c.Nodes[1], "eve x")
		eve.expect(`EVAL "redis.call('set', KEYS[1], 'v') return redis.call('get', KEYS[1])" 1 k1`, "v")
		eve.expect(`EVAL "redis.call('set', 'k2', 'stays') return redis.call('get', 'secret')" 0`, scriptKeyDenied)
		eve.expect("GET k2", "stays")
		eve.expect(`EVAL "return 1" 1 secret`, keyDenied)
		eve.expect(`EVAL "return redis.pcall('del', 'k1')" 0`, failure+"User eve has no permissions to run the 'del' command...")
		eve.expect(`EVAL "return redis.pcall('publish', 'other', 'x')" 0`, failure+"No permissions to access a channel...")
		eve.expect("EVAL_RO"+readSecret, scriptKeyDenied)
		eve.expect("FCALL peek 0", scriptKeyDenied)
		eve.expect(fence+" EVAL"+readSecret, scriptKeyDenied)
		eve.expect(fence+" DEL k1", "-NOPERM User eve has no permissions to run the 'del' command")
		eve.send("MULTI", "EVAL"+readSecret, "EXEC").receive("OK", "QUEUED", "["+scriptKeyDenied+"]")
		c.RequireEqual(t, 1)

		admin.expect("ACL LOG", "[]")
		logged := map[string]int64{}
		for _, e := range eve.node.Do(t, "ACL", "LOG").Elems {
			logged[e.Elems[3].Str+" "+e.Elems[5].Str+" "+e.Elems[7].Str] = e.Elems[1].Int
			if !strings.Contains(e.Elems[13].Str, "user=eve") {
				t.Errorf("the client is %s", e.Elems[13].Str)
			}
		}
		want := map[string]int64{"key lua secret": 5, "command lua del": 1, "channel lua other": 1, "key toplevel secret": 1, "command toplevel del": 1}
		if !maps.Equal(logged, want) {
			t.Errorf("ACL LOG has %v, want %v", logged, want)
		}
		c.KillAll(t)
		c.StartAll(t)
		for _, n := range c.Nodes {
			expect(t, n, "ACL LOG", "[]") // replayed entries are not logged again
		}
	})
}
