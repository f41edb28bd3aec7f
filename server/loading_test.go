package server_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/server"
	"coordd/server/servertest"
)

// scriptLogHook is a log handler that calls a function when a script is about to log. Only Enabled runs on the script's goroutine.
type scriptLogHook struct {
	slog.Handler
	call func()
}

func (h scriptLogHook) Enabled(context.Context, slog.Level) bool {
	if bytes.Contains(debug.Stack(), []byte("coordd/commands/script")) {
		h.call()
	}
	return false
}

// The replay is held inside a script, by a logger that blocks on the script's message.
func TestInfoShowsLoadingDuringReplay(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const message = "hold the replay"
	var runs atomic.Int32
	resumed := make(chan struct{})
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	hook := scriptLogHook{slog.DiscardHandler, func() {
		if runs.Add(1) > 1 {
			<-resumed
		}
	}}
	node := servertest.Start(t, servertest.WithSetting("maxmemory", "1gb"), func(cfg *server.Config) { cfg.Logger = slog.New(hook) })
	db := connect(t, redis.Options{Addr: node.Addr()})
	loading := func() string {
		t.Helper()
		info, err := db.InfoMap(t.Context()).Result()
		must(t, err)
		return info["Persistence"]["loading"]
	}
	must(t, db.Eval(t.Context(), fmt.Sprintf("redis.log(redis.LOG_WARNING, %q) return redis.call('incr', 'n')", message), nil).Err())
	if got := loading(); got != "0" {
		t.Errorf("loading:%s on a new node", got)
	}

	node.Kill() // a clean stop may take a snapshot
	node.Restart()
	db = connect(t, redis.Options{Addr: node.Addr()})
	testwait.Until(t, "the replay of the script", func() bool { return runs.Load() > 1 })
	if got := loading(); got != "1" {
		t.Errorf("loading:%s during the replay", got)
	}

	resume()
	expect(t, runLine(db, "GET n"), "1") // a read waits for the whole log
	if got := loading(); got != "0" {
		t.Errorf("loading:%s after the replay", got)
	}
}
