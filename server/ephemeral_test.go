package server_test

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

func TestEphemeralClusterTouchesNoFiles(t *testing.T) {
	short.Skip(t)
	dir := t.TempDir()
	t.Chdir(dir)
	c := servertest.StartCluster(t, 3, servertest.Ephemeral(), servertest.WithSetting("groups", "2"), servertest.WithSetting("snapshot-entries", "8"),
		servertest.WithSetting("reads", "lease"), servertest.WithSetting("dir", dir), servertest.WithSetting("request-timeout", "1m"))
	db := dial(t, c.Nodes[0].Server())
	for i := range 100 {
		expect(t, send(db, "SET k%d v", i), "OK")
	}
	for _, line := range []string{"ACL SETUSER app on", "CONFIG SET maxmemory 1gb", "SAVE"} {
		expect(t, runLine(db, line), "OK")
	}
	requireFields(t, db.Info(t.Context(), "persistence").Val(), "ephemeral:1", "aof_enabled:0")
	c.Nodes[2].Restart() // empty, so it needs the snapshots
	expect(t, runLine(dial(t, c.Nodes[2].Server()), "DBSIZE"), "100")
	for _, n := range c.Nodes {
		n.Stop()
	}
	if files, err := os.ReadDir(dir); len(files) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", files, err)
	}
}

func TestEphemeralNodeIgnoresItsDirectory(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	durable := servertest.Start(t)
	db := dial(t, durable.Server())
	expect(t, runLine(db, "SET k v"), "OK")
	expect(t, runLine(db, "CONFIG SET requirepass secret"), "OK")
	expect(t, runLine(dial(t, start(t, server.Config{Ephemeral: true, Dir: durable.Dir()})), "EXISTS k"), "0")
}

func TestEphemeralAndDurableNodesDoNotMix(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for _, ephemeral := range []bool{false, true} {
		first := start(t, server.Config{Ephemeral: ephemeral})
		_, err := server.Start(t.Context(), server.Config{Ephemeral: !ephemeral, Dir: t.TempDir(), Addr: anyPort, Join: []string{first.PeerAddr()}})
		wantRefusal(t, err, "cannot be in one cluster")
	}
}

func TestEphemeralNodeRunsOnSimulatedTime(t *testing.T) {
	short.Keep(t)
	for _, groups := range []string{"1", "3"} {
		synctest.Test(t, func(t *testing.T) {
			began, ctx := time.Now(), t.Context()
			node := servertest.Start(t, servertest.Ephemeral(), servertest.WithSetting("groups", groups))
			db := connect(t, redis.Options{Dialer: node.Dial, Addr: anyPort}) // go-redis would look up localhost
			expect(t, runLine(db, "SET k v EX 5"), "OK")
			if waited := time.Since(began); waited > 0 {
				t.Errorf("the start slept for %v", waited)
			}
			events := db.Subscribe(ctx, "news")
			defer events.Close()
			_, err := events.Receive(ctx)
			must(t, err)
			must(t, dialLocal(t, node, client.DialConfig{}).MSet(ctx, "a", 1, "b", 2, "c", strings.Repeat("x", 1<<20)).Err())
			for _, step := range [][2]string{
				{"PUBLISH news hello", "1"}, {"EVAL return(redis.call('INCR','a')) 0", "2"}, {"GET c", "xxx"},
				{"LOCK l me 1000", ""}, {"LOCK l you 1000 WAIT 2000", ""}, {"UNLOCK l you", "1"}, {"BLPOP q 1", "redis: nil"},
				{"SCHEDULE q job DELAY 4000 ID x", "x"}, {"BLPOP q 0", "[q job]"}, {"EXISTS k", "0"},
				{"CLIENT PAUSE 100", "OK"}, {"CONFIG SET maxmemory 1gb", "OK"}, {"ACL SETUSER app on", "OK"}, {"SAVE", "OK"},
				{"INFO", "# Server"}, {"DEBUG FAST-FORWARD 1000", "OK"}, {"DBSIZE", "3"},
			} {
				expect(t, runLine(db, step[0]), step[1])
			}
			if message, err := events.ReceiveMessage(ctx); err != nil || message.Payload != "hello" {
				t.Errorf("received %v, %v", message, err)
			}
			node.Restart()
			expect(t, dialLocal(t, node, client.DialConfig{}).Do(ctx, "DBSIZE"), "0")
		})
	}
}

// fatalRecorder is a test whose failure is expected.
type fatalRecorder struct {
	testing.TB
	message chan string
}

func (r fatalRecorder) Fatal(args ...any) {
	r.message <- fmt.Sprint(args...)
	runtime.Goexit()
}

func TestNodesWithSocketsAreRefusedOnSimulatedTime(t *testing.T) {
	short.Skip(t)
	for size, opts := range map[int][]servertest.Option{1: nil, 3: {servertest.Ephemeral()}} {
		synctest.Test(t, func(t *testing.T) {
			r := fatalRecorder{t, make(chan string)}
			go servertest.StartCluster(r, size, opts...)
			if message := <-r.message; !strings.Contains(message, "testing/synctest") {
				t.Error(message)
			}
		})
	}
}

func TestEphemeralNodesMoveReplicasAndSlots(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := servertest.StartCluster(t, 1, servertest.Ephemeral(), servertest.WithSetting("request-timeout", "1m"))
	db := dial(t, c.AddNode().Server())
	expect(t, runLine(db, "MSET a 1 b 2 c 3"), "OK")
	testwait.Until(t, "the reshard starts", func() bool { return runLine(db, "CLUSTER RESHARD START 2").Err() == nil })
	testwait.Until(t, "slots have moved", func() bool { return len(runLine(db, "CLUSTER SLOTS").Val().([]any)) > 1 })
	expect(t, runLine(db, "MGET a b c"), "[1 2 3]")
}

func TestKillDoesNotWaitForClients(t *testing.T) {
	short.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		for range 20 { // Kill races with the end of the connection
			node := servertest.Start(t, servertest.Ephemeral())
			expect(t, runLine(connect(t, redis.Options{Dialer: node.Dial, Addr: anyPort}), "PING"), "PONG")
			began := time.Now()
			node.Kill()
			if waited := time.Since(began); waited > 0 {
				t.Fatalf("Kill slept for %v", waited)
			}
		}
	})
}
