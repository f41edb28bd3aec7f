package client

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// The fallback lasts while picks fail, even if reads work. It ends at once when they are answered, without another pick.
func TestFallbackEnds(t *testing.T) {
	for name, c := range map[string]struct {
		during, after error
		reportsEnd    bool
	}{
		"no node":              {io.EOF, nil, true},
		"writes are refused":   {errorReply("OOM command not allowed when used memory > 'maxmemory'."), nil, true},
		"the pool is empty":    {io.EOF, redis.Nil, true},
		"the client is closed": {io.EOF, redis.ErrClosed, false},
	} {
		simulate(t, name, func(t *testing.T) {
			var failure atomic.Pointer[error]
			failure.Store(new(error))
			defer func() {
				failure.Store(new(redis.ErrClosed))
				time.Sleep(time.Minute)
			}()
			s := play(func(_ int, request string) (any, error) {
				if err := *failure.Load(); request == "PICK web" || errors.Is(err, redis.ErrClosed) {
					return "of the cluster", err
				}
				return []any{"local", []any{"weight", "1", "state", "up", "up-in", int64(0)}}, nil
			})
			reports := make(chan error, 10)
			pool := NewPool(s, "web").WithFallback(func(err error) { reports <- err })
			pick := func(want string) {
				t.Helper()
				if got, err := pool.Pick(t.Context()); got != want {
					t.Fatalf("picked %q, %v; want %q", got, err, want)
				}
			}
			pick("of the cluster")
			time.Sleep(time.Second)
			failure.Store(&c.during)
			pick("local")
			time.Sleep(time.Minute)
			pick("local")
			if first := <-reports; !strings.Contains(first.Error(), "members last seen") || len(reports) > 0 {
				t.Fatalf("during the outage: %v, and %d more reports", first, len(reports))
			}
			failure.Store(&c.after)
			time.Sleep(time.Second)
			if ended := len(reports) == 1 && errors.Is(<-reports, ErrFallbackEnded); ended != c.reportsEnd || len(reports) > 0 {
				t.Errorf("reported the end: %v, and %d more", ended, len(reports))
			}
			if c.after == nil {
				pick("of the cluster")
			}
		})
	}
}
