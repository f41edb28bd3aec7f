package client

import (
	"fmt"
	"runtime/debug"
	"time"
)

// hookWait is how long a worker waits for OnFailure, which may depend on what has just failed.
const hookWait = time.Second

func (q *Queue) logf(format string, args ...any) {
	q.cfg.ErrorLog.Printf("coordd: queue %q: %s", q.list, fmt.Sprintf(format, args...))
}

// textOf survives an Error method that panics.
func textOf(err error) string { return fmt.Sprint(err) }

// logFailure logs a failed try, without the item's value. detail follows the error.
func (q *Queue) logFailure(item Item, err error, detail string) {
	if panicked, ok := err.(panicError); ok {
		detail += "\n" + string(panicked.stack)
	}
	q.logf("job %q, ticket %d, try %d failed: %.4000q%s", item.ID, item.Ticket, item.Tries, textOf(err), detail)
}

// reportCrash tells of a job that the server has dead-lettered after many crashes.
func (q *Queue) reportCrash(item Item) {
	q.logFailure(item, ErrCrashed, "; it is given up")
	q.callHook(item, ErrCrashed)
}

// callHook calls OnFailure, if there is one, and waits for it up to hookWait.
func (q *Queue) callHook(item Item, err error) {
	if q.cfg.OnFailure == nil {
		return
	}
	returned := make(chan struct{})
	go func() { // ends with the hook
		defer close(returned)
		defer func() {
			if value := recover(); value != nil {
				q.logf("OnFailure panicked: %q\n%s", fmt.Sprint(value), debug.Stack())
			}
		}()
		q.cfg.OnFailure(item, err)
	}()
	select {
	case <-returned:
	case <-time.After(hookWait):
	}
}
