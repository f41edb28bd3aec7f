package simulation

import (
	"fmt"
	"testing"

	"coordd/integration/internal/sim"
	"coordd/resp"
)

// grantLease returns the ID of a new lease of an hour.
func grantLease(c *testConn) string {
	c.t.Helper()
	reply := c.expect("LEASE GRANT 3600000", "...")
	if reply.Kind != resp.BulkKind {
		c.t.Fatalf("LEASE GRANT: %s", formatReply(reply))
	}
	return reply.Str
}

func TestLeaseWaitersLeaveOrTakeOver(t *testing.T) {
	simulate(t, 1, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		n, tags := c.Nodes[0], keysOfGroups(2)
		client := connect(t, n)
		for round, groups := range []int{2, 1, 3} {
			lock, queue := fmt.Sprint(tags[round%2], "lock", round), fmt.Sprint(tags[1], "queue", round)
			holder, leaving, next := grantLease(client), grantLease(client), grantLease(client)
			take := func(lease string) string { return "LEASE DO " + lease + " LOCK " + lock + " " + lease + " 0 WAIT 0" }
			reserve := func(lease string) string { return "LEASE DO " + lease + " RESERVE " + queue + " w PX 0 BLOCK 0" }
			client.send(take(holder), "LPUSH "+queue+" job", reserve(holder)).receive(":...", ":1", "[:... job :1]")
			waiters := []*testConn{block(t, n, take(next)), block(t, n, take(leaving)), block(t, n, reserve(leaving)), block(t, n, reserve(next))}
			if groups != 2 {
				reshardTo(t, c, groups)
			}
			client.expect("LEASE REVOKE "+leaving, "OK")
			waiters[1].receive("-NOLEASE ...")
			waiters[2].receive("-NOLEASE ...")
			client.send(take(leaving), "LEASE REVOKE "+holder).receive("-NOLEASE ...", "OK")
			waiters[0].receiveToken(0)
			waiters[3].receive("[:... job :2]")
			client.send("PTTL "+lock, "LEASE INFO "+next, "LEASE REVOKE "+next).receive(":-1", "[...attachments :2 ...attached [[...", "OK")
			settle()
			client.send("EXISTS "+lock, "LLEN "+queue).receive(":0", ":1")
		}
	})
}

const leaseScript = `EVAL "return redis.call('LEASE', 'DO', ARGV[1], 'SET', KEYS[1], 'v')" 1 `

func TestLeaseInTransactionsAndScripts(t *testing.T) {
	for _, groups := range []int{1, 3} {
		simulate(t, 1, fmt.Sprint("--groups ", groups), func(t *testing.T, c *sim.Cluster) {
			client := connect(t, c.Nodes[0])
			ended := grantLease(client)
			client.expect("LEASE REVOKE "+ended, "OK")
			for range groups { // each is kept by another group
				id := grantLease(client)
				client.send("MULTI", "LEASE DO "+id+" SADD {a}pool m taken", "LEASE DO "+ended+" SET {a}never v", "SADD {a}pool taken", "EXEC").
					receive("OK", "QUEUED", "QUEUED", "QUEUED", "[:2 -NOLEASE ...]")
				token := client.expect("LEASE DO "+id+" LOCK {a}lock me 0", ":...").Int
				client.expect(fmt.Sprintf("LEASE DO %s FENCE {a}lock %d SET {a}leader me", id, token), "OK")
				if groups == 1 {
					client.expect(leaseScript+"{a}script "+id, "OK")
				}
				client.expect("LEASE REVOKE "+id, "OK")
				settle()
				client.send("DBSIZE", "SPOP {a}pool 5").receive(":1", "[taken]")
			}
		})
	}
}

func TestLeasePermissions(t *testing.T) {
	for _, groups := range []int{1, 2} {
		simulate(t, 1, fmt.Sprint("--groups ", groups), func(t *testing.T, c *sim.Cluster) {
			n := c.Nodes[0]
			ann, bob := newUser(t, n, "ann", "~app:* +@all -@admin -hset"), newUser(t, n, "bob", "~app:* +@all -@admin")
			viewer, operator := newUser(t, n, "viewer", "%R~* +@read +@connection"), newUser(t, n, "operator", "~ops:* +@all")
			id := grantLease(ann)
			ann.expect("LEASE DO "+id+" SET app:k v", "OK")
			for _, command := range []string{"SET other v", "HSET app:h f v", "FENCE app:k 1 HSET app:k f v"} {
				ann.expect("LEASE DO "+id+" "+command, "-NOPERM ...")
			}
			for _, command := range []string{"RENEW %s", "REVOKE %s", "INFO %s", "DO %s SET app:1 v", "DO %s SET app:2 v", "DO %s LOCK app:l me 0 WAIT 0"} {
				bob.expect(fmt.Sprintf("LEASE "+command, id), "-NOPERM the lease belongs to another user...")
			}
			if groups == 1 {
				bob.expect(leaseScript+"app:s "+id, "-NOPERM the lease...")
			}
			bob.expect("LEASE LIST 0", "[0 []]")
			for _, client := range []*testConn{ann, viewer, operator, connect(t, n)} {
				client.send("LEASE LIST 0", "LEASE INFO "+id).receive("...user ann...", "[...]")
			}
			ann.expect("LEASE RENEW "+id, ":3600000")
			operator.expect("LEASE REVOKE "+id, "OK")
		})
	}
}

func TestRevokedLeaseWaitersAreNotServed(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		root := connect(t, c.Nodes[0])
		for _, test := range []struct{ wait, wake, check, want string }{
			{"LOCK k app 0 WAIT 0", "UNLOCK k root", "EXISTS k", ":0"},
			{"RESERVE q app PX 0 BLOCK 0", "LPUSH q job", "RPOP q", "job"},
		} {
			root.expect("LOCK k root 3600000", ":...")
			app := newUser(t, root.node, "app", "~* +@all")
			app.block("LEASE DO " + grantLease(app) + " " + test.wait)
			root.expect("ACL SETUSER app -lease", "OK")
			root.expect(test.wake, ":1")
			app.receive("-NOPERM ...")
			root.expect(test.check, test.want)
		}
	})
}
