package client

import (
	"context"
	"time"
)

// isolate waits for the client's other handlers. If none is left, it tells the server that a crash is now this job's
// fault. It reports whether the handler may start.
func (j *job) isolate(working context.Context) bool {
	j.logf("ticket %d may have killed earlier workers, so it runs alone", j.Ticket)
	alone := j.gate.awaitOthers(working, j)
	if working.Err() != nil {
		return false
	}
	if !alone {
		j.logf("ticket %d starts beside handlers that have not returned, so it is not blamed for a crash", j.Ticket)
		return true
	}
	_, err := await(working, func() (time.Time, error) { return j.confirm(working, j.Ticket, "ALONE") }, nil)
	return err == nil || isRefusal(err)
}

// endIsolation lets other jobs start beside a suspect that is still running.
func (j *job) endIsolation() {
	_, _ = j.confirm(j.lease.ctx, j.Ticket, "CONCURRENT") // they start even if this is refused
	j.gate.open(j)
}
