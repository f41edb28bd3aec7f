package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
)

// The commands alternate between the node that hosts the group and one that does not.
func TestOnceOnAnyNode(t *testing.T) {
	simulate(t, 2, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
		playLines(`
			ONCE s 1 0 INCR n -> :1
			once s 1 0 incr n -> :1
			ONCE s 1 0 INCR other -> -ERR this seq of the session has been used for a different command...
			ONCE s 3 0 INCR n -> :2
			ONCE s 2 0 INCR n -> :3
			ONCE s 3 0 INCR n -> :2
			ONCE s 2 1 INCR n -> :3
			ONCE s 1 0 INCR n -> -STALE...
			ONCE s 9 9 INCR n -> -STALE...
			ONCE s 3 0 INCR n -> -STALE...
			ONCE s 8 0 INCR n -> -STALE...
			ONCE t 1 0 INCR n -> :4
			ONCE t 2 1 LPUSH n x -> -WRONGTYPE...
			ONCE t 3 1 GETDEL n -> 4
			ONCE t 2 1 LPUSH n x -> -WRONGTYPE...
			ONCE t 3 1 GETDEL n -> 4
			ONCE t 4 3 GET n -> nil
			ONCE t 5 3 LOCK l me 600000 -> :1
			ONCE t 6 5 FENCE l 1 INCR n -> :1
			ONCE t 7 5 EVAL return(redis.call('incr',KEYS[1])) 1 n -> :2
			UNLOCK l me -> :1
			ONCE t 6 5 FENCE l 1 INCR n -> :1
			ONCE t 7 5 EVAL return(redis.call('incr',KEYS[1])) 1 n -> :2
			ONCE t 8 7 FLUSHALL -> OK
			SET n kept -> OK
			ONCE t 8 7 FLUSHALL -> OK
			GET n -> kept
			COMMAND GETKEYS ONCE s 1 0 FENCE l 1 SET k v -> [l k]
			ONCE s 1 0 -> -ERR wrong number of arguments for 'once'...
			ONCE u 0 0 INCR m -> -ERR the seq of ONCE...
			ONCE u 1 -1 INCR m -> -ERR the acked of ONCE...
			ONCE `+strings.Repeat("u", 129)+` 1 0 INCR m -> -ERR the session of ONCE...
			ONCE u 1 0 NOSUCH -> -ERR unknown command 'NOSUCH'...
			ONCE u 1 0 INCR -> -ERR wrong number of arguments for 'incr'...
			ONCE u 1 0 SUBSCRIBE c -> -ERR ONCE cannot wrap 'subscribe'...
			ONCE u 1 0 ONCE u 2 0 INCR m -> -ERR ONCE cannot wrap 'once'...
			ONCE u 1 0 coordd.refuse x -> -ERR unknown command...
			ONCE u 1 0 EXEC -> -ERR EXEC without MULTI...
			EVAL return(redis.call('once','u',1,0,'incr','m')) 0 -> -ERR This Redis command is not allowed from script...
			EXISTS m -> :0`, connect(t, c.Nodes[0]), connect(t, c.Nodes[1]))
	})
}

func TestOnceTransactionsAndUsers(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		for range 2 {
			connect(t, c.Nodes[0]).send("MULTI", "INCR a", "PING", "INCR a", "ONCE s 1 0 EXEC").receive("OK", "QUEUED", "QUEUED", "QUEUED", "[:1 PONG :2]")
		}
		playLines(`
			MULTI -> OK
			INCR a -> QUEUED
			ONCE s 1 0 EXEC -> -ERR this seq...
			MULTI -> OK
			ONCE s 2 0 INCR a -> -ERR inside MULTI...
			EXEC -> -EXECABORT...
			ONCE s 2 0 INCR a -> :3
			SELECT 1 -> OK
			ONCE s 2 0 INCR a -> -ERR this seq...
			ACL SETUSER ann on >secret ~a +incr -> OK
			AUTH ann secret -> OK
			ONCE s 2 0 INCR a -> :1
			ONCE s 3 0 INCR b -> -NOPERM...
			ONCE s 3 0 DECR a -> -NOPERM...`, connect(t, c.Nodes[0]))
	})
}

func TestOnceSurvivesReshardAndRestart(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		n := c.Nodes[0]
		lease := expect(t, n, "ONCE s 9 0 LEASE GRANT 3600000", "...").Str
		names := strings.NewReplacer("@a", keysOfGroups(3)[0], "@b", keysOfGroups(3)[2], "@lease", lease, "@x", keysOfGroups(2)[0], "@y", keysOfGroups(2)[1])
		for _, step := range []func(){func() {}, func() { reshardTo(t, c, 3) }, func() { n.Restart(t) }, func() { reshardTo(t, c, 2) }} {
			step()
			playLines(names.Replace(`
				ONCE s 2 1 INCR @b -> :1
				ONCE s 3 1 MSET @a 5 @b 5 -> OK
				ONCE s 4 1 DEL @a @b -> :2
				ONCE s 5 1 LEASE DO @lease SADD @b:set x -> :1
				ONCE s 6 1 LEASE REVOKE @lease -> OK
				ONCE s 9 0 LEASE GRANT 3600000 -> @lease
				ONCE s 1 0 INCR @b -> -STALE ...
				EXISTS @a @b -> :0
				MULTI -> OK
				SADD @a:set x -> QUEUED
				SPOP @b:none -> QUEUED
				ONCE s 7 1 EXEC -> [:1 nil]`), connect(t, n))
		}
		playLines(names.Replace(`
			ONCE s 10 9 MSET @x 1 @y 1 -> OK
			ONCE s 11 9 FLUSHALL -> OK
			ONCE s 10 9 MSET @x 1 @y 1 -> OK
			DBSIZE -> :0`), connect(t, n))
	})
}

// A repeat takes the place of the blocked request, also after a move, and later gets the same reply.
func TestOnceBlockingCommands(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		client.expect("LOCK l other 3600000", ":...")
		for i, test := range []struct{ command, wake, want string }{
			{"BLPOP q 0", "RPUSH q a b", "[q a]"},
			{"RESERVE jobs w PX 600000 BLOCK 0", "LPUSH jobs a b", "[:... a :1]"},
			{"LEASE DO " + grantLease(client) + " LOCK l me 0 WAIT 0", "UNLOCK l other", ":..."},
		} {
			request := fmt.Sprintf("ONCE s %d 0 %s", i+1, test.command)
			first := block(t, client.node, request)
			if i == 1 {
				reshardTo(t, c, 3)
			}
			second := block(t, client.node, request)
			first.receive("-TRYAGAIN ...")
			client.expect(test.wake, ":...")
			served := formatReply(second.receive(test.want))
			if i == 2 {
				client.expect("UNLOCK l me", ":1")
			}
			client.expect(request, served)
		}
		playLines(`
			LRANGE q 0 -1 -> [b]
			LRANGE jobs 0 -1 -> [b]
			EXISTS l -> :0
			ONCE s 4 0 BLPOP q 0 -> [q b]
			ONCE s 4 0 BLPOP q 0 -> [q b]
			ONCE s 5 4 BLPOP q 0.01 -> nil[]
			RPUSH q c -> :1
			ONCE s 5 4 BLPOP q 0.01 -> nil[]
			ONCE s 4 0 BLPOP q 0 -> -STALE...`, client)
	})
}

func TestOnceLimits(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		client := connect(t, c.Nodes[0])
		playLines(`
			CONFIG SET once-max-memory 1kb -> OK
			ONCE a 1 0 INCR n -> :1
			ONCE b 1 0 INCR n -> :2
			ONCE c 1 0 INCR n -> -OOM ONCE...
			CONFIG SET once-retention 1 -> OK`, client)
		time.Sleep(2 * time.Second)
		client.send("ONCE c 1 0 INCR n", "CONFIG SET once-retention 300 once-max-memory 1mb maxmemory 1").receive(":3", "OK")
		time.Sleep(time.Second / 2)
		client.send("ONCE c 1 0 INCR n", "ONCE c 2 0 INCR n", "GET n").receive(":3", "-OOM command not allowed when used memory...", "3")
	})
}

func TestOnceAcknowledgementReachesEveryGroup(t *testing.T) {
	simulate(t, 1, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		admin, app := connect(t, c.Nodes[0]), newUser(t, c.Nodes[0], "app", "~* +incr +client")
		var pipeline []string
		for i, key := range keysOfGroups(3) {
			pipeline = append(pipeline, fmt.Sprintf("ONCE s %d 0 INCR %s", i+1, key))
		}
		pipeline = append(pipeline, "ONCE unknown 3 3 PERSIST unknown", "ONCE s 3 3 PERSIST s")
		const stale = "-STALE ..."
		app.send(append(pipeline, pipeline...)...).receive(":1", ":1", ":1", stale, stale, stale, stale, stale, stale, stale)
		admin.send("ACL LOG", "ONCE s 0 0 PERSIST s", "CONFIG SET requirepass x").receive("[]", "-ERR the seq...", "OK")
		app.expect("ONCE s 4 3 PERSIST s", "-NOPERM ...")
		expect(t, app.node, "ONCE s 3 3 PERSIST s", "-NOAUTH ...")
	})
}
