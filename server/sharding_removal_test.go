package server_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
)

// startBlocked returns once a command has blocked. result waits for its reply.
func startBlocked(t *testing.T, db *redis.Client, args ...any) (result func() *redis.Cmd) {
	t.Helper()
	conn, done := db.Conn(), make(chan *redis.Cmd, 1)
	id, err := conn.ClientID(t.Context()).Result()
	must(t, err)
	go func() {
		defer conn.Close()
		done <- conn.Do(t.Context(), args...)
	}()
	testwait.Until(t, fmt.Sprint(args, " to block"), func() bool {
		return strings.Contains(db.Do(t.Context(), "CLIENT", "LIST", "ID", id).String(), "flags=b")
	})
	return func() *redis.Cmd { return <-done }
}

// blockEveryKind blocks one client with each kind of command. wake gives all of them something.
func blockEveryKind(t *testing.T, on, other *redis.Client, tag string) (results []func() *redis.Cmd, wake func()) {
	t.Helper()
	run := func(lines ...string) {
		for _, line := range lines {
			must(t, runLine(other, strings.ReplaceAll(line, "@", tag)).Err())
		}
	}
	run("LOCK @lock holder 600000", "XGROUP CREATE @stream g $ MKSTREAM")
	for _, line := range []string{
		"BLPOP @list 0", "BZPOPMIN @zset 0", "RESERVE @jobs me PX 600000 BLOCK 0", "LOCK @lock me 600000 WAIT 600000",
		"XREAD BLOCK 0 STREAMS @stream $", "XREADGROUP GROUP g me BLOCK 0 STREAMS @stream >", "CHANGES KEY @list FROM $ BLOCK 0",
	} {
		var args []any
		for word := range strings.FieldsSeq(line) {
			args = append(args, strings.ReplaceAll(word, "@", tag))
		}
		results = append(results, startBlocked(t, on, args...))
	}
	return results, func() {
		run("RPUSH @list x", "ZADD @zset 1 x", "LPUSH @jobs x", "UNLOCK @lock holder", "XADD @stream * f x")
	}
}

func TestNodeServesItsClientsWhileItHandsOverReplicas(t *testing.T) {
	t.Parallel()
	const leaving, dead = 2, 3
	c := startPlaced(t, 4, [][]int{{0}, {leaving}})
	ctx, db := t.Context(), c.client(0)
	c.Nodes[dead].Kill()
	c.assign(2, []int{leaving, dead}) // the handover waits for the dead node
	subscriber := dialRESP(t, c.Nodes[leaving].Addr(), "HELLO 3", "PSUBSCRIBE *news")
	tracking := dialRESP(t, c.Nodes[leaving].Addr(), "HELLO 3", "CLIENT TRACKING ON BCAST PREFIX cached")
	removed := make(chan error, 1)
	go func() { removed <- c.raft(0).Remove(ctx, c.Nodes[leaving].Server().ID()) }()
	testwait.Until(t, "the removal to begin", func() bool { return len(c.raft(leaving).Removed()) > 0 })

	for round, began := 0, time.Now(); time.Since(began) < 1500*time.Millisecond; round++ { // three checks for failed nodes
		tag := keyIn(1+round%2, 2, fmt.Sprint(round))
		results, wake := blockEveryKind(t, c.client(leaving), db, tag)
		if receivers, err := db.Publish(ctx, tag+"news", "m").Result(); receivers != 1 {
			t.Fatalf("PUBLISH = %d, %v", receivers, err)
		}
		must(t, db.Set(ctx, fmt.Sprint("cached", round), 1, 0).Err())
		wake()
		for _, result := range results {
			must(t, result().Err())
		}
		expectPush(t, subscriber, "pmessage *news "+tag+"news m")
		expectPush(t, tracking, fmt.Sprint("invalidate cached", round))
	}
	c.assign(2, []int{0})
	must(t, <-removed)
}
