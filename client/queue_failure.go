package client

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// ErrTimeLimit is the failure of an item whose handler has reached QueueConfig.Timeout. It is also the
// cause of that handler's context.
var ErrTimeLimit = errors.New("the handler exceeded its time limit")

// ErrCrashed is the failure of an item that was dead-lettered because its workers kept dying. The next
// worker of the queue reports it.
var ErrCrashed = errors.New("the job has crashed its worker")

// Permanent wraps the error of a queue handler, so that its item is dead-lettered at once. It needs
// write access to the dead-letter list; otherwise the item is retried as usual. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

// Unwrap returns the handler's error.
func (e permanentError) Unwrap() error { return e.error }

// RetryAfter wraps the error of a queue handler, so that its item is retried after delay. The try counts. err may be nil.
func RetryAfter(delay time.Duration, err error) error {
	if err == nil {
		err = fmt.Errorf("the handler asked for a retry after %v", delay)
	}
	return retryAfterError{err, delay}
}

type retryAfterError struct {
	error
	delay time.Duration
}

// Unwrap returns the handler's error.
func (e retryAfterError) Unwrap() error { return e.error }

// Postpone returns the error by which a queue handler puts its item off for delay, as after a rate limit. That is
// no failure, and uses no try. A negative delay is an ordinary failure.
func Postpone(delay time.Duration) error {
	if delay < 0 {
		return fmt.Errorf("client: the delay of Postpone is negative: %v", delay)
	}
	return postponeError{delay}
}

type postponeError struct{ delay time.Duration }

// Error is seen only if the postponement is joined with a failure.
func (e postponeError) Error() string {
	return fmt.Sprint("the handler asked to postpone the job by ", e.delay)
}

// panicError is the failure of a handler that has panicked.
type panicError struct {
	value any
	stack []byte
}

// Error leaves out the stack, which only the log has room for.
func (e panicError) Error() string { return fmt.Sprint("panic: ", e.value) }

// retryDelay returns how long an item waits after the failure of its nth try.
func (cfg QueueConfig) retryDelay(tries int64) time.Duration {
	const jitter = 0.25 // the most that is added
	grown := min(math.Ldexp(float64(cfg.RetryDelay), int(min(tries-1, 64))), float64(cfg.MaxRetryDelay)/(1+jitter))
	return max(cfg.RetryDelay, time.Duration(grown*(1+jitter*rand.Float64())))
}
