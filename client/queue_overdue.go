package client

import (
	"context"
	"fmt"
	"time"
)

// failOverdue fails a try at its time limit. The handler may still be running, so the job waits for at least a Lease.
func (j *job) failOverdue(working context.Context, call *handlerCall) {
	delay := j.cfg.retryDelay(j.Tries)
	due := time.Now().Add(delay)
	overdue := j.overdue.Add(1)
	j.logFailure(j.Item, j.timeLimitError, fmt.Sprintf("; overdue handlers: %d", overdue))
	j.fail(working, j.timeLimitError, verdict{delay: max(delay, j.cfg.Lease)})
	go func() { // ends soon after the handler
		<-call.returned
		j.overdue.Add(-1)
		switch {
		case call.hasSucceeded():
			j.succeedLate()
		case delay < j.cfg.Lease && !j.isLastTry(j.Item):
			time.AfterFunc(time.Until(due), func() { j.sendIfAllowed("QUEUERETRY", "DELAYED", j.Ticket) })
		}
	}()
	j.callHook(j.Item, j.timeLimitError)
}

// succeedLate removes a job that its time limit has delayed or dead-lettered.
func (j *job) succeedLate() {
	done := j.sendIfAllowed("ACK", j.Ticket, "FORCE")
	if !done && j.isLastTry(j.Item) {
		done = j.sendIfAllowed("QUEUEDISCARD", "DEAD", "TICKET", j.Ticket, "FINISHED")
	}
	if done {
		j.logf("ticket %d, try %d succeeded late, so its job is done", j.Ticket, j.Tries)
	} else {
		j.logf("ticket %d, try %d succeeded late, but its job could not be removed", j.Ticket, j.Tries)
	}
}

// sendIfAllowed runs a command on the queue that the job can do without. It reports whether that found the job.
func (j *job) sendIfAllowed(name string, args ...any) bool {
	command := feature{j.worker, name}
	if command.isRefused() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	cmd := releaseCmd{db: j.db, args: append([]any{name, j.list}, args...), route: routeTo(j.list)}
	found, err := cmd.send(ctx)
	if isDenied(err) {
		command.noteRefusal()
	}
	return found
}
