package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server/servertest"
)

// play sends the lines "command -> start of the reply" to the clients in turn.
func play(t *testing.T, script string, dbs ...*redis.Client) {
	t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(script), "\n") {
		command, want, _ := strings.Cut(line, " -> ")
		expect(t, send(t, dbs[i%len(dbs)], "%s", command), want)
	}
}

// singleConn returns a client whose commands share one connection.
func singleConn(t *testing.T, n *servertest.Node) *redis.Client {
	return connect(t, redis.Options{Addr: n.Addr(), PoolSize: 1, MaxRetries: -1})
}

func TestOnceOnAnyNode(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}})
	play(t, `
		ONCE s 1 0 INCR n -> 1
		once s 1 0 incr n -> 1
		ONCE s 1 0 INCR other -> ERR this seq of the session has been used for a different command
		ONCE s 3 0 INCR n -> 2
		ONCE s 2 0 INCR n -> 3
		ONCE s 3 0 INCR n -> 2
		ONCE s 2 1 INCR n -> 3
		ONCE s 1 0 INCR n -> STALE
		ONCE s 9 9 INCR n -> STALE
		ONCE s 3 0 INCR n -> STALE
		ONCE s 8 0 INCR n -> STALE
		ONCE t 1 0 INCR n -> 4
		ONCE t 2 1 LPUSH n x -> WRONGTYPE
		ONCE t 3 1 GETDEL n -> 4
		ONCE t 2 1 LPUSH n x -> WRONGTYPE
		ONCE t 3 1 GETDEL n -> 4
		ONCE t 4 3 GET n -> redis: nil
		ONCE t 5 3 LOCK l me 600000 -> 1
		ONCE t 6 5 FENCE l 1 INCR n -> 1
		ONCE t 7 5 EVAL return(redis.call('incr',KEYS[1])) 1 n -> 2
		UNLOCK l me -> 1
		ONCE t 6 5 FENCE l 1 INCR n -> 1
		ONCE t 7 5 EVAL return(redis.call('incr',KEYS[1])) 1 n -> 2
		ONCE t 8 7 FLUSHALL -> OK
		SET n kept -> OK
		ONCE t 8 7 FLUSHALL -> OK
		GET n -> kept
		COMMAND GETKEYS ONCE s 1 0 FENCE l 1 SET k v -> [l k]
		ONCE s 1 0 -> ERR wrong number of arguments for 'once'
		ONCE u 0 0 INCR m -> ERR the seq of ONCE
		ONCE u 1 -1 INCR m -> ERR the acked of ONCE
		ONCE `+strings.Repeat("u", 129)+` 1 0 INCR m -> ERR the session of ONCE
		ONCE u 1 0 NOSUCH -> ERR unknown command 'NOSUCH'
		ONCE u 1 0 INCR -> ERR wrong number of arguments for 'incr'
		ONCE u 1 0 SUBSCRIBE c -> ERR ONCE cannot wrap 'subscribe'
		ONCE u 1 0 ONCE u 2 0 INCR m -> ERR ONCE cannot wrap 'once'
		ONCE u 1 0 coordd.refuse x -> ERR unknown command
		ONCE u 1 0 EXEC -> ERR EXEC without MULTI
		EVAL return(redis.call('once','u',1,0,'incr','m')) 0 -> ERR This Redis command is not allowed from script
		EXISTS m -> 0`, c.client(0), c.client(1))
}

func TestOnceTransactionsAndUsers(t *testing.T) {
	t.Parallel()
	n := startPlaced(t, 1, [][]int{nil}).Nodes[0]
	for range 2 {
		play(t, `
			MULTI -> OK
			INCR a -> QUEUED
			PING -> QUEUED
			INCR a -> QUEUED
			ONCE s 1 0 EXEC -> [1 PONG 2]`, singleConn(t, n))
	}
	play(t, `
		MULTI -> OK
		INCR a -> QUEUED
		ONCE s 1 0 EXEC -> ERR this seq
		MULTI -> OK
		ONCE s 2 0 INCR a -> ERR inside MULTI
		EXEC -> EXECABORT
		ONCE s 2 0 INCR a -> 3
		SELECT 1 -> OK
		ONCE s 2 0 INCR a -> ERR this seq
		ACL SETUSER ann on >secret ~a +incr -> OK
		AUTH ann secret -> OK
		ONCE s 2 0 INCR a -> 1
		ONCE s 3 0 INCR b -> NOPERM
		ONCE s 3 0 DECR a -> NOPERM`, singleConn(t, n))
}

func TestOnceSurvivesReshardAndRestart(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	db, a, b := c.client(0), keyIn(1, 3, "a"), keyIn(3, 3, "b")
	lease, err := send(t, db, "ONCE s 9 0 LEASE GRANT %d", hour).Text()
	must(t, err)
	repeats := fmt.Sprintf(`
		ONCE s 2 1 INCR %[2]s -> 1
		ONCE s 3 1 MSET %[1]s 5 %[2]s 5 -> OK
		ONCE s 4 1 DEL %[1]s %[2]s -> 2
		ONCE s 5 1 LEASE DO %[3]s SADD %[2]s:set x -> 1
		ONCE s 6 1 LEASE REVOKE %[3]s -> OK
		ONCE s 9 0 LEASE GRANT %[4]d -> %[3]s
		ONCE s 1 0 INCR %[2]s -> STALE
		EXISTS %[1]s %[2]s -> 0`, a, b, lease, hour)
	transaction := fmt.Sprintf("MULTI -> OK\nSADD %s:set x -> QUEUED\nSPOP %s:none -> QUEUED\nONCE s 7 1 EXEC -> [1 <nil>]", a, b)
	for _, step := range []func(){func() {}, func() { c.reshard(3) }, func() { c.Nodes[0].Kill(); c.Nodes[0].Restart() }, func() { c.reshard(2) }} {
		step()
		play(t, repeats+"\n"+transaction, singleConn(t, c.Nodes[0]))
	}
	play(t, fmt.Sprintf(`
		ONCE s 10 9 MSET %s 1 %s 1 -> OK
		ONCE s 11 9 FLUSHALL -> OK
		ONCE s 10 9 MSET %[1]s 1 %[2]s 1 -> OK
		DBSIZE -> 0`, keyIn(1, 2, "x"), keyIn(2, 2, "y")), singleConn(t, c.Nodes[0]))
}

func TestOnceRepeatIsAnsweredWhenMemoryIsFull(t *testing.T) {
	t.Parallel()
	db := startPlaced(t, 1, [][]int{nil}).client(0)
	play(t, "ONCE s 1 0 LPUSH l x -> 1\nCONFIG SET maxmemory 1 -> OK", db)
	testwait.Until(t, "OOM", func() bool { return send(t, db, "SET k v").Err() != nil })
	play(t, `
		ONCE s 1 0 LPUSH l x -> 1
		ONCE s 2 0 LPUSH l y -> OOM command not allowed when used memory
		LLEN l -> 1`, db)
}

func TestOnceBlockingCommands(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 1, [][]int{nil})
	db, lease := c.client(0), grant(t, c.client(0), hour)
	must(t, send(t, db, "LOCK l other %d", hour).Err())
	for i, test := range []struct{ command, wake, want string }{
		{"BLPOP q 0", "RPUSH q a b", "[q a]"},
		{"RESERVE jobs w PX 600000 BLOCK 0", "LPUSH jobs a b", "["},
		{"LEASE DO " + lease + " LOCK l me 0 WAIT 0", "UNLOCK l other", ""},
	} {
		request := fmt.Sprintf("ONCE s %d 0 %s", i+1, test.command)
		first := sendBlocked(t, db, 1, "%s", request)
		if i == 1 {
			c.reshard(3)
		}
		second := make(chan *redis.Cmd)
		go func() { second <- send(t, db, "%s", request) }()
		expect(t, <-first, "TRYAGAIN")
		must(t, send(t, db, "%s", test.wake).Err())
		served := <-second
		must(t, served.Err())
		expect(t, served, test.want)
		if i == 2 {
			expect(t, send(t, db, "UNLOCK l me"), "1")
		}
		expect(t, send(t, db, "%s", request), fmt.Sprint(served.Val()))
	}
	play(t, `
		LRANGE q 0 -1 -> [b]
		LRANGE jobs 0 -1 -> [b]
		EXISTS l -> 0
		ONCE s 4 0 BLPOP q 0 -> [q b]
		ONCE s 4 0 BLPOP q 0 -> [q b]
		ONCE s 5 4 BLPOP q 0.01 -> redis: nil
		RPUSH q c -> 1
		ONCE s 5 4 BLPOP q 0.01 -> redis: nil
		ONCE s 4 0 BLPOP q 0 -> STALE`, db)
}

func TestOnceSettings(t *testing.T) {
	t.Parallel()
	db := startPlaced(t, 1, [][]int{nil}).client(0)
	play(t, `
		CONFIG SET once-max-memory 1kb -> OK
		ONCE a 1 0 INCR n -> 1
		ONCE b 1 0 INCR n -> 2
		ONCE c 1 0 INCR n -> OOM ONCE
		CONFIG SET once-retention 1 -> OK
		DEBUG FAST-FORWARD 2000 -> OK
		ONCE c 1 0 INCR n -> 3`, db)

	old := servertest.Start(t, servertest.WithSetting("max-feature-version", "2"))
	play(t, "ONCE s 1 0 INCR n -> ERR 'once' \nEXISTS n -> 0", singleConn(t, old))
}

func TestLeaseIDsDifferBetweenClusters(t *testing.T) {
	t.Parallel()
	first, second := startPlaced(t, 1, [][]int{nil}).client(0), startPlaced(t, 1, [][]int{nil}).client(0)
	id := grant(t, first, hour)
	grant(t, second, hour)
	expect(t, send(t, second, "LEASE RENEW %s", id), "NOLEASE")
}

func TestOnceAcknowledgementReachesEveryGroup(t *testing.T) {
	t.Parallel()
	node := servertest.Start(t, servertest.Ephemeral(), servertest.WithSetting("groups", "3"))
	admin := singleConn(t, node)
	play(t, "ACL SETUSER app on >pw ~* +incr +client -> OK", admin)
	db := connect(t, redis.Options{Addr: node.Addr(), Username: "app", Password: "pw"})
	pipe, want := db.Pipeline(), []string{}
	for _, reply := range []string{"1", "STALE"} {
		for group := 1; group <= 3; group++ {
			pipe.Do(t.Context(), "ONCE", "s", group, 0, "INCR", keyIn(group, 3, "n"))
			want = append(want, reply)
		}
		for _, session := range []string{"unknown", "s"} {
			pipe.Do(t.Context(), "ONCE", session, 3, 3, "PERSIST", session)
			want = append(want, "STALE")
		}
	}
	cmds, _ := pipe.Exec(t.Context())
	for i, cmd := range cmds {
		expect(t, cmd.(*redis.Cmd), want[i])
	}
	play(t, "ACL LOG -> []\nONCE s 0 0 PERSIST s -> ERR the seq\nCONFIG SET requirepass x -> OK", admin)
	play(t, "ONCE s 4 3 PERSIST s -> NOPERM", db)
	play(t, "ONCE s 3 3 PERSIST s -> NOAUTH", singleConn(t, node))
}
