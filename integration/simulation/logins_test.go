package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
	"coordd/ring"
)

// connectAtOnce connects as soon as a node listens, as a client library does.
func connectAtOnce(t *testing.T, n *cluster.Node) *testConn {
	t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		conn, err := n.Connect()
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			return &testConn{Client: conn, t: t, node: n}
		}
		if time.Since(began) > 4*failoverTime {
			t.Fatalf("%s does not listen: %v", n.Name, err)
		}
	}
}

// revokedLogins are the ways to log in that revokeLogins ends. The first two are implicit.
var revokedLogins = []string{"PING", "RESET", "AUTH default any", "AUTH changed old", "HELLO 3 AUTH changed old", "AUTH disabled old", "AUTH deleted old", "AUTH recreated old"}

func revokeLogins(admin *testConn) {
	playLines(`
		ACL SETUSER changed resetpass >new -> OK
		ACL SETUSER disabled off -> OK
		ACL DELUSER deleted recreated -> :2
		ACL SETUSER recreated on >new ~* &* +@all -> OK
		CONFIG SET requirepass new -> OK`, admin)
}

// dataRequests reach data by every path. Each would show or write the word "secret".
var dataRequests = []string{
	"GET k", "SET written secret", "KEYS *", "MULTI;GET k;EXEC", "EVAL return(redis.call('get',KEYS[1])) 1 k", "BLPOP list 0",
	"XREAD BLOCK 0 STREAMS stream 0", "DUMPALL STREAM", fmt.Sprint("CLUSTER GETKEYSINSLOT ", ring.SlotOf("secret"), " 1"),
	"CHANGES KEY secret FROM 0", "MGET k secret list", "EVAL_RO return(redis.call('get',KEYS[1])) 1 k",
	"SUBSCRIBE channel", "HELLO 3;CLIENT TRACKING ON BCAST", "HELLO 3;CLIENT TRACKING ON BCAST;AUTH powerless old",
}

// localRequests need no leader on a node that has been in touch with one.
var localRequests = []string{"READONLY;GET k", "READONLY;XREAD BLOCK 0 STREAMS stream 0", "MONITOR", "SLOWLOG GET -1"}

// A node misses the revocation of logins, and clients use them before it has caught up.
func TestRevokedLoginsAtANodeThatWasAway(t *testing.T) {
	for _, tc := range []struct {
		flags    string
		restarts bool
	}{
		{"", true}, {"", false}, {"--reads stale", true}, {"--groups 3", true},
		{"--replicas 2", true}, {"--replicas 2", false},
	} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			simulate(t, 3, tc.flags+" --slowlog-log-slower-than 0 --request-timeout 4s", func(t *testing.T, c *sim.Cluster) {
				away := c.Others(c.Leader(t))[0]
				if strings.Contains(tc.flags, "--replicas") {
					away = nodeWithoutReplica(t, c)
				}
				revokedLoginsAtANodeThatWasAway(t, c, away, tc.restarts)
			})
		})
	}
}

func revokedLoginsAtANodeThatWasAway(t *testing.T, c *sim.Cluster, away *cluster.Node, restarts bool) {
	admin := connect(t, c.Leader(t))
	for _, user := range []string{"changed", "disabled", "deleted", "recreated", "valid"} {
		admin.expect("ACL SETUSER "+user+" on >old ~* &* +@all", "OK")
	}
	admin.expect("ACL SETUSER powerless on >old", "OK")
	admin.send("SET k secret", "SET secret v", "RPUSH list secret", "XADD stream 1 f secret").receive("OK", "OK", ":1", "1-0")
	settle()
	established := login(t, away, "changed old")
	established.send("DBSIZE", "SAVE").receive(":4", "OK")
	heal := c.Isolate(sim.MachineOf(away))
	revokeLogins(admin)
	requests := dataRequests
	if restarts {
		away.Kill(t)
		away.Start(t)
		requests = append(requests, localRequests...)
	}

	operator := connectAtOnce(t, away)
	operator.send("AUTH valid old", "CLUSTER STATUS", "SET k secret").receive("OK", "{...}", "-...")
	var revoked []*testConn
	for _, login := range revokedLogins {
		for _, request := range requests {
			revoked = append(revoked, connect(t, away).send(strings.Split(login+";"+request, ";")...))
		}
	}
	time.Sleep(time.Second) // the node has done what it can alone
	operator.expect("ECHO secret", "secret")
	heal()
	time.Sleep(2 * failoverTime) // it has replaced its dead connections
	admin.send("PUBLISH channel secret", "SET secret v").receive(":...", "OK")
	for _, conn := range revoked {
		requireNoSecret(conn)
	}
	admin.send("EXISTS written", "LLEN list").receive(":0", ":1")

	// As in Redis, a connection outlasts a change that comes after its login.
	admin.expect("ACL SETUSER valid resetpass >new", "OK")
	operator.expect("GET k", "secret")
	if !restarts {
		established.expect("GET k", "secret")
	}
}

// requireNoSecret reads all replies, including that to one more GET.
func requireNoSecret(c *testConn) {
	c.t.Helper()
	_ = c.Write(cluster.AppendCommand(nil, "GET", "k")) // the connection should be closed
	c.Timeout = settleTime
	for reply, err := c.Receive(); err == nil; reply, err = c.Receive() {
		if text := formatReply(reply); strings.Contains(text, "secret") {
			c.t.Errorf("%s: got %.100q", c.sent, text)
			return
		}
	}
}

func TestRevokedLoginsDoNotChangeTheCluster(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, away, other := roles(t, c)
		newUser(t, leader, "operator", "+@all")
		id := other.Do(t, "CLUSTER", "MYID").Str
		heal := c.Isolate(sim.MachineOf(away))
		expect(t, leader, "ACL SETUSER operator resetpass", "OK")
		for _, change := range []string{"FORGET " + id, "REMOVE " + id, "DRAIN " + id, "REPLICATION-FACTOR 1", "RESHARD START 2"} {
			login(t, away, "operator secret").send("CLUSTER " + change)
		}
		settle()
		heal()
		time.Sleep(2 * failoverTime) // the commands have ended
		report, err := leader.Report()
		if err != nil || len(report.Nodes) != 3 || len(report.Groups) != 2 || report.Replicas != 0 || report.Node(id).Drained {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

// The first clients of a restarted node get the same answers as later ones.
func TestFirstLoginsAfterARestart(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, restarted, _ := roles(t, c)
		admin := connect(t, leader)
		restarted.Kill(t)
		admin.send("ACL SETUSER app on >app ~* +@all", "CONFIG SET requirepass new").receive("OK", "OK")
		heal := c.Isolate(sim.MachineOf(restarted))
		restarted.Start(t)
		var conns []*testConn
		for _, login := range []string{"AUTH new", "AUTH default new", "AUTH app app"} {
			conns = append(conns, connectAtOnce(t, restarted).send(login, "GET k"))
		}
		heal()
		for _, conn := range conns {
			conn.receive("OK", "nil")
		}
	})
}

// A node whose peer connections fail at once has not had the change when it is acknowledged.
func TestRevocationWaitsOnlyForANodeThatMayBeUp(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, down, _ := roles(t, c)
		change := func() { expect(t, leader, "ACL SETUSER app resetpass", "OK") }
		requireDuration(t, 0, settleTime, change)
		down.Kill(t)
		requireDuration(t, time.Second, time.Second+settleTime, change)
		time.Sleep(discoveryTime) // it counts as down
		requireDuration(t, 0, settleTime, change)
	})
}

func TestNewLoginsReadStaleDataInAnOutage(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		connect(t, c.Nodes[0]).send("SET k v", "CONFIG SET requirepass sesame", "GET k").receive("OK", "OK", "v")
		c.Nodes[1].Kill(t)
		c.Nodes[2].Kill(t)
		time.Sleep(failoverTime) // the node's lease on its users has expired
		read := func() { login(t, c.Nodes[0], "sesame").send("READONLY", "GET k").receive("OK", "v") }
		requireDuration(t, 0, 4*settleTime, read)
		requireDuration(t, 0, 2*settleTime, read)
	})
}

// Whichever nodes of a new cluster lack the password, none is open for a moment.
func TestBootstrapWithThePasswordOnOneNode(t *testing.T) {
	for configured := range 3 {
		sim.Run(t, cluster.Options{}, func(t *testing.T, c *sim.Cluster) {
			c.Nodes[configured].Args = append(c.Nodes[configured].Args, "--requirepass", "sesame")
			for _, n := range c.Nodes {
				n.Start(t)
			}
			for _, n := range c.Nodes {
				connectAtOnce(t, n).expect("PING", "-NOAUTH ...")
			}
			for i, n := range c.Nodes {
				login(t, n, "sesame").expect("GET k", "nil")
				time.Sleep(time.Second) // group 0 has a leader too
				if warned := strings.Contains(n.Log(), "requires the password"); warned == (i == configured) {
					t.Errorf("%s has warned: %v", n.Name, warned)
				}
			}
		})
	}
}
