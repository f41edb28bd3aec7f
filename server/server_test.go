package server_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server"
)

const anyPort = "127.0.0.1:0"

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start cancels the context afterwards, which must not stop the node.
func start(t *testing.T, cfg server.Config) *server.Server {
	t.Helper()
	short.Skip(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg.Dir, cfg.Logger = cmp.Or(cfg.Dir, t.TempDir()), cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Listener == nil {
		cfg.Addr = anyPort
	}
	srv, err := server.Start(ctx, cfg)
	must(t, err)
	t.Cleanup(func() { srv.Kill() })
	return srv
}

func connect(t *testing.T, opts redis.Options) *redis.Client {
	opts.ReadTimeout, opts.MaxRetries = time.Minute, -1
	db := redis.NewClient(&opts)
	t.Cleanup(func() { db.Close() })
	return db
}

func dial(t *testing.T, srv *server.Server) *redis.Client {
	return connect(t, redis.Options{Dialer: srv.Dial})
}

// dialRESP opens a connection that never reconnects, and runs commands that must succeed.
func dialRESP(t *testing.T, addr string, lines ...string) *resp.Client {
	t.Helper()
	c, err := resp.Dial(t.Context(), addr)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	c.Timeout = time.Minute
	for _, line := range lines {
		if reply := sendEach(t, c, line); reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
	}
	return c
}

// expectPush checks the last strings of the next message or invalidation.
func expectPush(t *testing.T, c *resp.Client, suffix string) {
	t.Helper()
	push, err := c.Receive()
	var fields []string
	for _, e := range push.Elems {
		for _, nested := range e.Elems {
			e.Str += nested.Str
		}
		fields = append(fields, e.Str)
	}
	if got := strings.Join(fields, " "); err != nil || !strings.HasSuffix(got, suffix) {
		t.Fatalf("received %q (error: %v), want %q", got, err, suffix)
	}
}

func listen(t *testing.T, addr string) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	must(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln
}

// checkDescriptors fails the test if it leaves descriptors open. It turns the GC off,
// because finalizers would close them.
func checkDescriptors(t *testing.T) {
	count := func() int {
		entries, err := os.ReadDir("/dev/fd")
		must(t, err)
		return len(entries)
	}
	listen(t, anyPort).Close() // starts the network poller
	before, percent := count(), debug.SetGCPercent(-1)
	t.Cleanup(func() {
		defer debug.SetGCPercent(percent)
		testwait.Until(t, "descriptors to be closed", func() bool { return count() <= before })
	})
}

func stopReason(t *testing.T, srv *server.Server) error {
	t.Helper()
	select {
	case <-srv.Done():
	case <-time.After(time.Minute):
		t.Fatal("the node did not stop")
	}
	return srv.Err()
}

func TestCloseWithBusyClients(t *testing.T) {
	short.Keep(t)
	checkDescriptors(t)
	srv := start(t, server.Config{Groups: 2})
	for _, line := range []string{"BLPOP list 0", "SUBSCRIBE news", "MONITOR", "MULTI", "BGSAVE", "*2"} {
		conn, err := srv.Dial(t.Context(), "", "")
		must(t, err)
		defer conn.Close()
		fmt.Fprint(conn, line, "\r\n")
	}
	conn, err := net.Dial("tcp", srv.Addr())
	must(t, err)
	defer conn.Close()
	db := dial(t, srv)
	testwait.Until(t, "a blocked client", func() bool { return strings.Contains(db.Info(t.Context()).Val(), "blocked_clients:1") })
	must(t, db.Do(t.Context(), "CLIENT", "PAUSE", 3600000, "WRITE").Err())
	fmt.Fprint(conn, "SET k v\r\n")
	must(t, errors.Join(db.Ping(t.Context()).Err(), db.Close(), srv.Close(), srv.Close(), stopReason(t, srv)))
	goleak.VerifyNone(t)
	if _, err := srv.Dial(t.Context(), "", ""); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Dial after Close: %v", err)
	}
	if srv.WaitReady(t.Context()) == nil || srv.IsLeader() {
		t.Error("a closed node is ready or leader")
	}
}

func TestRestartWithPortZero(t *testing.T) {
	short.Skip(t)
	dir := t.TempDir()
	first := start(t, server.Config{Dir: dir})
	must(t, dial(t, first).Set(t.Context(), "k", "v", 0).Err())
	if _, err := server.Start(t.Context(), server.Config{Dir: dir, Addr: anyPort}); err == nil {
		t.Fatal("two servers share a directory")
	}
	must(t, first.Close())
	second := start(t, server.Config{Dir: dir})
	if second.PeerAddr() != first.PeerAddr() || second.ID() != first.ID() {
		t.Errorf("%s at %s became %s at %s", first.ID(), first.PeerAddr(), second.ID(), second.PeerAddr())
	}
	must(t, second.Close())

	start(t, server.Config{PeerAddr: first.PeerAddr()}) // an unrelated node takes the port
	third := start(t, server.Config{Dir: dir})
	joined := start(t, server.Config{Join: []string{third.PeerAddr()}})
	must(t, dial(t, joined).Rename(t.Context(), "k", "renamed").Err())
}

func TestShutdownAndRemovalStopOneServer(t *testing.T) {
	first, other := start(t, server.Config{}), start(t, server.Config{})
	dial(t, other).Shutdown(t.Context())
	if err := stopReason(t, other); !errors.Is(err, server.ErrShutdown) {
		t.Errorf("after SHUTDOWN: %v", err)
	}
	joined, db := start(t, server.Config{Join: []string{first.PeerAddr()}}), dial(t, first)
	testwait.Until(t, "CLUSTER FORGET", func() bool { return db.ClusterForget(t.Context(), joined.ID()).Err() == nil })
	if err := stopReason(t, joined); !errors.Is(err, server.ErrRemoved) {
		t.Errorf("after CLUSTER FORGET: %v", err)
	}
	must(t, db.Set(t.Context(), "k", "v", 0).Err())
}

func TestStorageErrorReachesTheCaller(t *testing.T) {
	dir := t.TempDir()
	srv := start(t, server.Config{Dir: dir})
	db := dial(t, srv)
	must(t, db.Ping(t.Context()).Err())
	must(t, os.Rename(dir, filepath.Join(t.TempDir(), "moved"))) // the log now takes only a limited number of segments
	value := strings.Repeat("x", 4<<20)
	testwait.Until(t, "a failed write", func() bool { return db.Set(t.Context(), "k", value, 0).Err() != nil })
	if stopReason(t, srv) == nil {
		t.Error("Err is nil after a storage error")
	}
}

func TestCanceledStartReleasesEverything(t *testing.T) {
	short.Skip(t)
	checkDescriptors(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	other := listen(t, anyPort)
	go func() {
		if conn, err := other.Accept(); err == nil {
			conn.Close()
		}
		other.Close()
		cancel()
	}()
	_, err := server.Start(ctx, server.Config{Dir: t.TempDir(), Addr: anyPort, Join: []string{other.Addr().String()}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestProcessIsLeftAlone(t *testing.T) {
	t.Setenv("COORDD_REQUIREPASS", "ignored")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	limit := debug.SetMemoryLimit(-1)
	db := dial(t, start(t, server.Config{Settings: map[string]string{"maxmemory": "1kb"}}))
	if err := db.Set(t.Context(), "k", "v", 0).Err(); !redis.HasErrorPrefix(err, "OOM") {
		t.Errorf("SET above maxmemory: %v", err)
	}
	must(t, db.Do(t.Context(), "MEMORY", "PURGE").Err())
	runtime.ReadMemStats(&after)
	if after.NumForcedGC != before.NumForcedGC || debug.SetMemoryLimit(-1) != limit {
		t.Error("the node forced a GC or set the memory limit")
	}
}

func TestDialTakesLargePipelines(t *testing.T) {
	pipe, value := dial(t, start(t, server.Config{})).Pipeline(), strings.Repeat("x", 4096)
	for range 1000 {
		pipe.Echo(t.Context(), value)
	}
	_, err := pipe.Exec(t.Context())
	must(t, err)
}

func TestDurableNodeRefusesFastForward(t *testing.T) {
	t.Parallel()
	db := dial(t, start(t, server.Config{Settings: map[string]string{"enable-debug-command": "yes"}}))
	wantRefusal(t, runLine(db, "DEBUG FAST-FORWARD 1").Err(), "ERR DEBUG FAST-FORWARD is only for tests")
}
