package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

// startWithPassword starts a node with other password flags than it had, and returns its first reply to an unauthenticated client.
func startWithPassword(t *testing.T, n *cluster.Node, flags ...string) string {
	t.Helper()
	if n.Running() {
		n.Kill(t)
	}
	if at := slices.Index(n.Args, "--requirepass"); at >= 0 {
		n.Args = slices.Delete(n.Args, at, at+2)
	}
	n.Args = append(n.Args, flags...)
	n.Start(t)
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		reply, err := n.Try("GET", "k")
		if err == nil && !strings.HasPrefix(reply.Str, "LOADING") {
			return formatReply(reply)
		} else if time.Since(began) > 4*failoverTime {
			t.Fatalf("%s does not answer: %v %s", n.Name, err, reply.Str)
		}
	}
}

func TestNodeWithoutThePasswordIsNotOpen(t *testing.T) {
	for _, flags := range []string{"", "--groups 3 --replicas 1", "--snapshot-entries 2"} {
		for _, stored := range []bool{false, true} {
			simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
				requireClosed := func(n *cluster.Node, flags ...string) {
					t.Helper()
					if got := startWithPassword(t, n, flags...); !replyMatches(got, "-NOAUTH ...") {
						t.Fatalf("%s, with %q, answers %s", n.Name, flags, got)
					}
					time.Sleep(2 * time.Second) // the node has told the cluster
				}
				expect(t, c.Nodes[0], "SET k secret", "OK")
				for _, password := range []string{"old", "sesame"} { // a rolling restart changes it
					for _, n := range c.Nodes {
						requireClosed(n, "--requirepass", password)
					}
				}
				users := "[default]"
				if stored {
					login(t, c.Nodes[0], "sesame").expect("ACL SETUSER team on >x ~team:* +@all", "OK")
					users = "[default team]"
				}
				for _, n := range append(slices.Clone(c.Nodes), c.Add(t)) { // until no node has the flag
					requireClosed(n)
					login(t, n, "sesame").send("GET k", "ACL USERS", "AUTH old").receive("secret", users, wrongPassword)
				}
				login(t, c.Nodes[0], "sesame").expect(`CONFIG SET requirepass ""`, "OK")
				if got := startWithPassword(t, c.Nodes[3]); got != "secret" {
					t.Errorf("after the password was removed: %s", got)
				}
			})
		}
	}
}

func TestSingleNodeDropsItsPasswordWithTheFlag(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		expect(t, n, "SET k v", "OK")
		for _, want := range []string{"v", "-NOAUTH ..."} {
			startWithPassword(t, n, "--requirepass", "sesame")
			if want != "v" { // stored users show that others rely on the password
				login(t, n, "sesame").expect("ACL SETUSER team on >x", "OK")
			}
			time.Sleep(2 * time.Second) // the node has told the cluster
			if got := startWithPassword(t, n); !replyMatches(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestSecondNodeDoesNotDropThePassword(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		startWithPassword(t, c.Nodes[0], "--requirepass", "sesame")
		time.Sleep(2 * time.Second) // the node has told the cluster
		if got := startWithPassword(t, c.Add(t)); !replyMatches(got, "-NOAUTH ...") {
			t.Errorf("the new node answers %s", got)
		}
	})
}

func TestCopyDoesNotJoinAnotherUsersLease(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		a, b := newUser(t, c.Nodes[0], "a", "~a:* +@all"), newUser(t, c.Nodes[1], "b", "~b:* %R~a:* +@all")
		fence := fmt.Sprint("FENCE b:lock ", b.expect("LOCK b:lock b 600000", ":...").Int)
		for i, form := range slices.Repeat([]string{
			"COPY FROM TO", "MULTI;COPY FROM TO;EXEC", "ONCE SESSION 1 0 COPY FROM TO", fence + " COPY FROM TO",
			`EVAL "return redis.call('copy', ARGV[1], KEYS[1])" 1 TO FROM`,
		}, 4) { // with keys of several groups
			from, to, own := fmt.Sprint("a:", i), fmt.Sprint("b:", i), fmt.Sprint("a:copy", i)
			lease := a.expect("LEASE GRANT 600000", "...").Str
			a.expect("LEASE DO "+lease+" SET "+from+" v", "OK")
			a.expect("COPY "+from+" "+own, ":1")
			for _, line := range strings.Split(strings.NewReplacer("FROM", from, "TO", to, "SESSION", to).Replace(form), ";") {
				b.expect(line, "...")
			}
			a.expect("LEASE REVOKE "+lease, "...")
			settle()
			b.send("GET "+to, "EXISTS "+from+" "+own).receive("v", ":0")
		}
	})
}

func TestLeaseInfoListsOnlyReadableKeys(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		a := newUser(t, c.Nodes[0], "a", "~a:* ~b:* +@all")
		lease := a.expect("LEASE GRANT 600000", "...").Str
		for i := range 6 {
			a.send(fmt.Sprint("LEASE DO ", lease, " SET a:", i, " v"), fmt.Sprint("LEASE DO ", lease, " SET b:", i, " v")).receive("OK", "OK")
		}
		expect(t, c.Nodes[0], "ACL SETUSER a resetkeys ~a:* %W~b:*", "OK")
		if got := formatReply(a.expect("LEASE INFO "+lease, "...")); strings.Count(got, " a:") != 6 || strings.Contains(got, " b:") {
			t.Errorf("LEASE INFO: %s", got)
		}
		for _, lines := range [][]string{{"MULTI", "LEASE INFO " + lease, "EXEC"}, {"ONCE s 1 0 LEASE INFO " + lease}, {`EVAL "return redis.call('lease', 'info', ARGV[1])" 0 ` + lease}} {
			for _, line := range lines {
				if got := formatReply(a.expect(line, "...")); strings.Contains(got, " b:") {
					t.Errorf("%s: %s", line, got)
				}
			}
		}
	})
}

func TestDeadlocksAreAmongTheLocksOfOneUser(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		for i, wrapper := range []string{"", "ONCE SESSION 1 0 ", "LEASE DO LEASE "} {
			lock := func(user, name, owner, wait string) *testConn {
				conn := newUser(t, c.Nodes[i], user, "~"+user+":* +@all")
				head := strings.NewReplacer("SESSION", fmt.Sprint(i, name, owner), "DO LEASE", "DO "+conn.expect("LEASE GRANT 600000", "...").Str).Replace(wrapper)
				defer settle()
				return conn.send(fmt.Sprint(head, "LOCK ", user, ":{", i, "}", name, " ", owner, " 600000", wait))
			}
			lock("a", "merger", "w1", "").receive(":...")
			lock("a", "merger", "w2", " WAIT 2000")
			lock("b", "payroll", "w2", "").receive(":...")
			lock("b", "bonus", "w1", "").receive(":...")
			waiter := lock("b", "payroll", "w1", " WAIT 2000")
			waiter.requireSilence(settleTime)
			if got := lock("b", "bonus", "w2", " WAIT 2000").receive("-DEADLOCK ...").Str; strings.Contains(got, "merger") {
				t.Error(got)
			}
			time.Sleep(2 * time.Second) // the remaining waits time out
		}
	})
}

func TestDryRunAgreesWithEnforcement(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		admin, seq := connect(t, c.Nodes[0]), 0
		fence := fmt.Sprint("FENCE k ", admin.expect("LOCK k o 600000", ":...").Int, " ")
		for _, rules := range []string{"~* +@all -@dangerous", "~k* +incr +set", "%W~k* +@all", "%R~k* +@all", "~k* +@all -fence", "~k* +@all -lease|do", "~k* +@all -once", "~k1 +@all"} {
			user := newUser(t, c.Nodes[0], "u", "resetkeys ~* +@all")
			leased := "LEASE DO " + user.expect("LEASE GRANT 600000", "...").Str + " "
			admin.expect("ACL SETUSER u resetkeys -@all "+rules, "OK")
			for _, wrapper := range []string{"", fence, leased, fence + leased, "ONCE ", "ONCE " + fence, "ONCE " + leased} {
				for _, command := range []string{"FLUSHDB NOT", "INCR k1", "SET k1 1", "SET other 1", "GET k1", "PUBLISH c m", "PERSIST s"} {
					seq++
					line := strings.Replace(wrapper, "ONCE", fmt.Sprint("ONCE s ", seq, " ", seq), 1) + command
					predicted, real := formatReply(admin.expect("ACL DRYRUN u "+line, "...")), formatReply(user.expect(line, "..."))
					if (predicted == "OK") == strings.HasPrefix(real, "-NOPERM") {
						t.Errorf("%s: %s: DRYRUN says %s, and the reply is %s", rules, line, predicted, real)
					}
				}
			}
		}
	})
}
