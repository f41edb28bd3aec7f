package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
)

func TestDeliveriesOnAFullNode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, policy := range []string{"noeviction", "volatile-lru"} {
		t.Run(policy, func(t *testing.T) {
			node := servertest.Start(t, servertest.WithSetting("groups", "2"), servertest.WithSetting("request-timeout", "30s"))
			ctx, db := t.Context(), cacheClient(t, node.Addr())
			testwait.Until(t, "feature version 4", func() bool { return node.Server().Node().Raft().FeatureVersion() >= features.V4 })
			must(t, db.Eval(ctx, "for i = 1, 15000 do redis.call('XADD', KEYS[1], i, 'f', 'v') end return 1", []string{"s"}).Err())
			keys, ids := "", ""
			for _, key := range []string{"s", "a", "b", "c", "d", "e"} { // of both groups
				must(t, db.XGroupCreateMkStream(ctx, key, "g", "0").Err())
				keys, ids = keys+" "+key, ids+" >"
			}
			must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", 1).Err())
			refused := func(line string) bool { return redis.HasErrorPrefix(runLine(db, line).Err(), "OOM") }
			testwait.Until(t, "a full node", func() bool { return refused("LPUSHX absent v") })

			const read = "XREADGROUP GROUP g c COUNT 100 "
			must(t, runLine(db, read+"STREAMS s >").Err())
			testwait.Until(t, "the end of the headroom", func() bool { return refused(read + "STREAMS s >") })
			play(t, strings.NewReplacer("READ ", read, "KEYS", keys+ids).Replace(`
				READ BLOCK 1 STREAMS s > -> OOM
				READ BLOCK 1 STREAMS KEYS -> OOM
				READ BLOCK 1 STREAMS s 0 -> map[s:[[1-0
				XGROUP SETID s g $ -> OK
				READ BLOCK 1 NOACK STREAMS s > -> redis: nil
				XACK s g 1-0 -> 1`), db)
			must(t, runLine(db, "LOCK new me 1000").Err())
			must(t, runLine(db, "XGROUP DELCONSUMER s g c").Err())
			testwait.Until(t, "deliveries", func() bool { return !refused(read + "BLOCK 1 STREAMS s >") })
		})
	}
}

func TestMovesOnAFullNode(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 2, [][]int{{0}, {1}})
	db, from := c.client(0), keyIn(1, 2, "from")
	const call = "EVAL return(redis.call(unpack(ARGV))) 0 "
	// moveInAllWays returns the error of every move, alone, in a script and in a transaction.
	moveInAllWays := func(to string) map[string]error {
		replies := map[string]error{}
		for _, move := range []string{"RPOPLPUSH %s %s", "BRPOPLPUSH %s %s 0", "LMOVE %s %s LEFT RIGHT", "BLMOVE %s %s LEFT RIGHT 0"} {
			line := fmt.Sprintf(move, from, to)
			replies[line], replies[call+line] = runLine(db, line).Err(), runLine(db, call+line).Err()
			play(t, "MULTI -> OK\nDEL absent -> QUEUED\n"+line+" -> QUEUED", db)
			results, err := runLine(db, "EXEC").Slice()
			if err == nil { // go-redis takes an OOM error in the array for that of EXEC
				err, _ = results[1].(error)
			}
			replies["MULTI "+line] = err
		}
		return replies
	}
	isOOM := func(err error) bool { return redis.HasErrorPrefix(err, "OOM") }
	expectMoves := func(name string, refused bool) {
		t.Helper()
		for group := 1; group <= 2; group++ {
			for line, err := range moveInAllWays(keyIn(group, 2, name)) {
				if isOOM(err) != refused || err != nil && !refused {
					t.Errorf("%s: %v", line, err)
				}
			}
		}
	}
	must(t, runLine(db, "RPUSH "+from+strings.Repeat(" job", 200)).Err())
	must(t, runLine(db, "SADD "+keyIn(1, 2, "set")+" m").Err())
	must(t, runLine(db, "CONFIG SET maxmemory 1").Err())
	testwait.Until(t, "a full node", func() bool { return isOOM(runLine(db, "LPUSHX absent v").Err()) })
	expectMoves("to", false)
	play(t, "LPUSH q job -> OOM\n"+call+"LPUSH q job -> OOM\nMULTI -> OK\nLPUSH q job -> OOM\nEXEC -> EXECABORT", db)
	for group := 1; group <= 2; group++ {
		play(t, "MULTI -> OK\nDEL "+from+" -> QUEUED\nEVAL redis.call('LPUSH',KEYS[1],1) 1 "+keyIn(group, 2, "q")+" -> QUEUED\nEXEC -> OOM", db)
		play(t, "MULTI -> OK\nDEL "+from+" -> QUEUED\nEVAL error(select(2,pcall(redis.call,'LPUSH',KEYS[1],1))) 1 "+keyIn(group, 2, "q")+" -> QUEUED\nEXEC -> ERR", db)
		play(t, "EXISTS "+from+" -> 1", db)
	}

	// Moves to new keys end with the headroom.
	long, moved := strings.Repeat("k", 100_000), 0
	testwait.Until(t, "the end of the headroom", func() bool {
		moved++
		return isOOM(runLine(db, fmt.Sprint("RPOPLPUSH ", from, " ", keyIn(1, 2, long), moved)).Err())
	})
	expectMoves("new", true)
	expectMoves("to", false)
	play(t, strings.NewReplacer("FROM", from, "SET", keyIn(1, 2, "set"), "NEW", keyIn(2, 2, "new")).Replace(`
		SMOVE SET NEW m -> OOM
		EVAL redis.call('DEL',KEYS[1])redis.call('RPOPLPUSH',KEYS[2],KEYS[1]) 2 SET FROM -> OOM
		SCARD SET -> 1
		BLMOVE absent NEW LEFT LEFT 0.01 -> redis: nil`), db)

	for i := range moved {
		must(t, runLine(db, fmt.Sprint("DEL ", keyIn(1, 2, long), i)).Err())
	}
	testwait.Until(t, "headroom", func() bool { return runLine(db, "RPOPLPUSH "+from+" new").Err() == nil })
}
