package servertest

import (
	"io"
	"log/slog"
	"sync"
	"testing"
)

// testLogger logs warnings to t until the test ends, after which t would panic.
func testLogger(t testing.TB) *slog.Logger {
	w := &switchWriter{out: t.Output()}
	t.Cleanup(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.out = io.Discard
	})
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

type switchWriter struct {
	mu  sync.Mutex // guards out
	out io.Writer
}

func (w *switchWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(p)
}
