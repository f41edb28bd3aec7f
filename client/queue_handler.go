package client

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// handlerCall is one call of a queue handler, which may outlast its job.
type handlerCall struct {
	ctx      handlerContext
	cancel   context.CancelCauseFunc
	returned chan struct{} // closed when err is set
	err      error
}

// callEnd is why a job no longer waits for its handler.
type callEnd int

const (
	handlerReturned callEnd = iota
	timeLimitReached
	stopDeadlineReached
)

// call runs the handler until it returns, its time limit or the deadline of a stop. At the last two it is told.
func (j *job) call(working context.Context) (*handlerCall, callEnd) {
	c := &handlerCall{returned: make(chan struct{})}
	var ctx context.Context
	ctx, c.cancel = context.WithCancelCause(j.lease.ctx)
	var limit <-chan time.Time
	if j.cfg.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, j.cfg.Timeout, j.timeLimitError)
		defer cancel()
		limit = time.After(j.cfg.Timeout)
	}
	c.ctx.Context = ctx
	c.ctx.values = working
	go j.runHandler(c) // ends with the handler
	select {
	case <-c.returned:
		if context.Cause(ctx) == j.timeLimitError { // even nil may mean that the handler gave up
			return c, timeLimitReached
		}
		return c, handlerReturned
	case <-limit:
		<-ctx.Done() // or cancel could replace the cause
		return c, timeLimitReached
	case <-j.stopDeadline:
		c.cancel(fmt.Errorf("%w: the worker has stopped, and its StopTimeout has passed", ErrLost))
		return c, stopDeadlineReached
	}
}

func (j *job) runHandler(c *handlerCall) {
	c.err = errGoexit
	defer func() {
		if value := recover(); value != nil {
			c.err = panicError{value, debug.Stack()}
		}
		close(c.returned)
	}()
	c.err = j.handle(&c.ctx, j.Item)
}

var errGoexit = errors.New("the handler called runtime.Goexit")

// hasSucceeded reports whether a handler that has returned after its time limit has certainly done its work. If it
// has looked at the cancellation, nil may mean that it gave up.
func (c *handlerCall) hasSucceeded() bool { return c.err == nil && !c.ctx.watched.Load() }

// handlerContext ends with a job, and has the values of the context of Work.
type handlerContext struct {
	context.Context
	values  context.Context
	watched atomic.Bool // something has asked whether or when it ends
}

// Deadline implements context.Context.
func (c *handlerContext) Deadline() (time.Time, bool) {
	c.watched.Store(true)
	return c.Context.Deadline()
}

// Done implements context.Context.
func (c *handlerContext) Done() <-chan struct{} {
	c.watched.Store(true)
	return c.Context.Done()
}

// Err implements context.Context. context.Cause calls it too.
func (c *handlerContext) Err() error {
	c.watched.Store(true)
	return c.Context.Err()
}

// Value asks the job's context first, since package context finds the cause of a cancellation this way.
func (c *handlerContext) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.values.Value(key)
}
