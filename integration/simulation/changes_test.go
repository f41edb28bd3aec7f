package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/resp"
)

// A changeFeed is a client's position in CHANGES.
type changeFeed struct{ selector, cursor string }

func followChanges(c *testConn, selector string) *changeFeed {
	return &changeFeed{selector, c.expect("CHANGES "+selector+" FROM $", "[... []]").Elems[0].Str}
}

// next returns the command that waits for more events.
func (f *changeFeed) next() string { return "CHANGES " + f.selector + " FROM " + f.cursor + " BLOCK 0" }

// take returns the events of a reply as kind, key, member and value.
func (f *changeFeed) take(reply resp.Reply) (events []string) {
	f.cursor = reply.Elems[0].Str
	for _, event := range reply.Elems[1].Elems {
		event.Elems = event.Elems[1:5]
		events = append(events, strings.ReplaceAll(strings.Trim(formatReply(event), "[]"), " nil", ""))
	}
	return events
}

// expect waits for as many events as are wanted, and compares them in any order.
func (f *changeFeed) expect(c *testConn, want ...string) {
	c.t.Helper()
	var got []string
	for len(got) < len(want) {
		got = append(got, f.take(c.expect(f.next(), "[...]"))...)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		c.t.Errorf("%s: got %q, want %q", f.selector, got, want)
	}
}

func TestLeasesAndCursorsSurviveFailoverAndRestart(t *testing.T) {
	simulate(t, 3, "--groups 2 --snapshot-entries 10", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		client, a, b := connect(t, follower), "svc:"+keysOfGroups(2)[0], "svc:"+keysOfGroups(2)[1]
		feed, id := followChanges(client, "PREFIX svc:"), grantLease(client)
		client.expect("LEASE DO "+id+" SADD "+a+" m", ":1")
		leader.Kill(t)
		client.expect("LEASE DO "+id+" SET "+b+" v", "OK")
		repeat(t, follower, 30, "LEASE RENEW "+id, ":...")
		c.KillAll(t)
		c.StartAll(t)
		client = connect(t, leader)
		feed.expect(client, "set "+a+" m", "set "+b+" v")
		client.expect("LEASE REVOKE "+id, "OK")
		feed.expect(client, "expire "+a+" m", "del "+a, "expire "+b)
	})
}

func TestLeasesAndChangesWithoutAReplica(t *testing.T) {
	simulate(t, 2, "--groups 2 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		for _, key := range keysOfGroups(2) {
			feed := followChanges(client, "KEY "+key)
			waiter := block(t, client.node, feed.next())
			client.expect("SET "+key+" v", "OK")
			feed.take(waiter.receive("[... [[... set " + key + " nil v ...]]]"))
			for range 2 { // one lease of each group
				client.expect("LEASE DO "+client.expect("LEASE GRANT 200", "...").Str+" SET "+key+" leased", "OK")
				feed.expect(client, "set "+key+" leased", "expire "+key)
			}
		}
	})
}

func TestChangesFollowKeyPermissions(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		root, ann := connect(t, c.Nodes[0]), newUser(t, c.Nodes[0], "ann", "~app:ann:* %W~app:log +@all")
		for _, selector := range []string{"KEY app:bob:1", "KEY app:log", "PREFIX app:bob", "PREFIX app:l"} {
			ann.expect("CHANGES "+selector+" FROM 0", "-NOPERM ...")
		}
		root.expect("MSET app:ann:1 a app:bob:1 b app:log c", "OK")
		feed := &changeFeed{"PREFIX app:", "0"}
		feed.expect(ann, "set app:ann:1 a", "synced")
		ann.block(feed.next() + " COUNT 1")
		for _, key := range []string{"app:bob:1", "app:bob:2", "app:ann:1"} {
			root.expect("SET "+key+" new", "OK")
		}
		if events := feed.take(ann.receive("[...]")); !slices.Equal(events, []string{"set app:ann:1 new"}) {
			t.Errorf("got %q", events)
		}
		ann.block("CHANGES KEY app:ann:1 FROM $ BLOCK 0")
		root.expect("ACL SETUSER ann resetkeys", "OK")
		ann.receive("-NOPERM ...")
	})
}

func TestChangesOfScriptsAndLimits(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		feed, id := followChanges(client, "KEY k"), grantLease(client)
		playLines(`
			CONFIG SET script-max-steps 100000 -> OK
			LEASE DO `+id+` SET k 1 -> OK
			EVAL "redis.call('SET', 'k', 'undone') while true do end" 1 k -> -...
			EVAL "redis.call('INCR', 'k') return redis.call('INCR', 'k')" 1 k -> :3
			LEASE REVOKE `+id+` -> OK
			EVAL "return redis.call('CHANGES', 'KEY', 'k', 'FROM', 0)" 0 -> -ERR This Redis command is not allowed...`, client)
		feed.expect(client, "set k 1", "set k 2", "set k 3", "expire k")
		client.expect("CONFIG SET changes-max-bytes 1kb", "OK")
		repeat(t, client.node, 20, "INCR k", ":...")
		client.expect(feed.next(), "-COMPACTED ...")
	})
}

func TestBlockedChanges(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		const wait = "CHANGES KEY k FROM $ BLOCK 0"
		waiter := connect(t, c.Nodes[0])
		for how, want := range map[string]string{"TIMEOUT": "[c... []]", "ERROR": "-UNBLOCKED ..."} {
			unblock := fmt.Sprint("CLIENT UNBLOCK ", waiter.id(), " ", how)
			expect(t, waiter.block(wait).node, unblock, ":1")
			waiter.receive(want)
		}
		// A large reply is sent before the next command of its pipeline blocks.
		waiter.expect("SETRANGE big 70000 x", ":70001")
		if reply := waiter.send("CHANGES KEY big FROM 0", wait).receive("[...]"); reply.Size() < 70_000 {
			t.Errorf("got a reply of %d bytes", reply.Size())
		}
	})
}
