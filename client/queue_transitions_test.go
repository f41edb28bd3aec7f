package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// playJobs is a server that delivers some replies to RESERVE, and accepts all other requests.
func playJobs(jobs ...[]any) *script {
	var taken atomic.Int64
	return play(func(_ int, request string) (any, error) {
		if !strings.HasPrefix(request, "RESERVE") {
			return int64(1), nil
		}
		if n := taken.Add(1); n <= int64(len(jobs)) {
			return jobs[n-1], nil
		}
		if strings.Contains(request, "BLOCK") {
			time.Sleep(time.Second)
		}
		return nil, redis.Nil
	})
}

func delivery(ticket, mark int64) []any { return []any{ticket, "job", int64(1), mark, "id", int64(1)} }

// workFor runs a worker for some simulated time, and returns its requests other than RESERVE and renewals.
func workFor(t *testing.T, length time.Duration, db *script, cfg QueueConfig, handle func(context.Context, Item) error) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), workKey{}, "value"), length)
	defer cancel()
	cfg.ErrorLog = log.New(io.Discard, "", 0)
	if err := NewQueue(db, "q", cfg).Work(ctx, 1, handle); err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Clone(db.asked()), func(request string) bool { return strings.Contains(request, " PX ") })
}

type workKey struct{}

// cyclicError contains itself.
type cyclicError struct{ inner []error }

func (*cyclicError) Error() string     { return "cycle" }
func (e *cyclicError) Unwrap() []error { return append([]error{e}, e.inner...) }

// opaqueError shows its inner error only to errors.As, as some libraries' groups do.
type opaqueError struct{ inner error }

func (opaqueError) Error() string        { return "opaque" }
func (e opaqueError) As(target any) bool { return errors.As(e.inner, target) }

func TestAnErrorCountsAsWhatItContains(t *testing.T) {
	boom := errors.New("boom")
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"permanent wins":         {errors.Join(Postpone(time.Hour), RetryAfter(time.Hour, nil), Permanent(boom)), "DEADLETTER q 1 "},
		"the longest retry":      {errors.Join(RetryAfter(2*time.Second, nil), RetryAfter(3*time.Second, nil), Postpone(time.Hour)), "NACK q 1 DELAY 3000 "},
		"only postponements":     {fmt.Errorf("x: %w", errors.Join(Postpone(3*time.Second), Postpone(time.Second))), "NACK q 1 POSTPONE 3000 BACK"},
		"not only postponements": {errors.Join(Postpone(time.Hour), boom), "NACK q 1 DELAY 1000 "},
		"no delay":               {Postpone(0), "NACK q 1 POSTPONE 1 BACK"},
		"the longest delay":      {Postpone(math.MaxInt64), "NACK q 1 POSTPONE 9223372036855 BACK"},
		"a negative delay":       {Postpone(-time.Second), "NACK q 1 DELAY 1000 ERROR client: the delay of Postpone is negative: -1s"},
		"a cycle":                {&cyclicError{}, "NACK q 1 DELAY 1000 ERROR cycle"},
		"within a cycle":         {&cyclicError{[]error{Permanent(boom)}}, "DEADLETTER q 1 "},
		"an As method":           {opaqueError{Permanent(boom)}, "DEADLETTER q 1 "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := workFor(t, time.Second, playJobs(delivery(1, 0)), QueueConfig{MaxRetryDelay: time.Second}, func(context.Context, Item) error {
					time.Sleep(2 * time.Second) // after a stop, the error is also compared with that of the context
					return c.err
				})
				if len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
					t.Errorf("sent %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestAHandlerThatLookedAtItsCancellationCannotSucceedLate(t *testing.T) {
	const retried, done = "QUEUERETRY q DELAYED 1", "ACK q 1 FORCE"
	for name, c := range map[string]struct {
		look func(context.Context) any
		want string
	}{
		"Done":          {func(ctx context.Context) any { return ctx.Done() }, retried},
		"Err":           {func(ctx context.Context) any { return ctx.Err() }, retried},
		"Cause":         {func(ctx context.Context) any { return context.Cause(ctx) }, retried},
		"Deadline":      {func(ctx context.Context) any { return fmt.Sprint(ctx.Deadline()) }, retried},
		"AfterFunc":     {func(ctx context.Context) any { return context.AfterFunc(ctx, func() {}) }, retried},
		"Value":         {func(ctx context.Context) any { return ctx.Value(workKey{}).(string) }, done},
		"WithoutCancel": {func(ctx context.Context) any { return context.WithoutCancel(ctx).Err() }, done},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				got := workFor(t, time.Minute, playJobs(delivery(1, 0)), QueueConfig{Timeout: time.Second}, func(ctx context.Context, _ Item) error {
					c.look(ctx)
					time.Sleep(5 * time.Second)
					return nil
				})
				if len(got) != 2 || !strings.HasPrefix(got[0], "NACK q 1 DELAY 30000 ") || got[1] != c.want {
					t.Errorf("sent %q, want a NACK and %q", got, c.want)
				}
			})
		})
	}
}

func TestAHandlerIsToldOfTheDeadlineOfAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, cause := time.Now(), make(chan error, 1)
		got := workFor(t, time.Second, playJobs(delivery(1, 0)), QueueConfig{StopTimeout: 25 * time.Second}, func(ctx context.Context, _ Item) error {
			<-ctx.Done()
			cause <- context.Cause(ctx)
			return nil
		})
		if took := time.Since(began); took != 26*time.Second || !slices.Equal(got, []string{"NACK q 1 UNTRIED"}) {
			t.Errorf("sent %q, and returned after %v", got, took)
		}
		if err := <-cause; !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "StopTimeout") {
			t.Errorf("the cause is %v", err)
		}
	})
}

func TestACrashReachesTheHookButNoHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		cfg := QueueConfig{OnFailure: func(_ Item, err error) { failure = err }}
		got := workFor(t, time.Second, playJobs(delivery(1, markCrashed)), cfg, func(context.Context, Item) error { return nil })
		if len(got) > 0 || !errors.Is(failure, ErrCrashed) {
			t.Errorf("sent %q, and the hook got %v", got, failure)
		}
	})
}

func TestANegativeStopTimeoutIsRefused(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := NewQueue(playJobs(), "q", QueueConfig{StopTimeout: -1}).Work(ctx, 1, nil)
	if err == nil || !strings.Contains(err.Error(), "StopTimeout is negative") {
		t.Errorf("got %v", err)
	}
}

func TestPushFallsBackOnlyIfQueuePushIsDenied(t *testing.T) {
	for reply, fallsBack := range map[error]bool{
		errorReply("ERR unknown command 'QUEUEPUSH', with args beginning with: 'q'"):  false,
		errorReply("NOPERM User u has no permissions to run the 'queuepush' command"): true,
		errorReply("NOPERM No permissions to access a key"):                           true, // a selector may allow LPUSH
		errorReply("WRONGTYPE Operation against a key holding the wrong kind"):        false,
		io.EOF: false,
	} {
		db := play(func(int, string) (any, error) { return nil, reply })
		err := NewQueue(db, "q", QueueConfig{}).Push(t.Context(), "job")
		if !errors.Is(err, reply) || slices.Contains(db.asked(), "LPUSH q job") != fallsBack {
			t.Errorf("%v: sent %q, and got %v", reply, db.asked(), err)
		}
	}
}
