package failover

import (
	"context"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

// request is a command, or a transaction from MULTI to EXEC, with the history of its attempts.
type request struct {
	cmds       []redis.Cmder
	kind       kind
	once       []any // ONCE session seq acked; nil without ONCE
	pinned     []any // replaces the arguments; see pinStreams
	answered   bool  // successfully, in the latest attempt
	refusals   int   // for lack of memory for ONCE
	mayHaveRun bool  // in an attempt whose reply was lost
	unfinished bool  // another attempt is allowed and could succeed
}

// sentCmd is the last command of a request in one attempt. It leaves the reply to that command.
type sentCmd struct {
	redis.Cmder
	request *request
}

// Args implements redis.Cmder.
func (c sentCmd) Args() []any {
	if c.request.pinned != nil {
		return c.request.pinned
	}
	return slices.Concat(c.request.once, c.Cmder.Args())
}

// SetErr implements redis.Cmder. A pipeline calls it for each reply that it reads.
func (c sentCmd) SetErr(err error) {
	c.request.answered = c.request.answered || err == nil
	c.Cmder.SetErr(err)
}

// hasOnce reports whether the request has a number, from its Sender or from its caller.
func (r *request) hasOnce() bool { return r.once != nil || r.last().Name() == "once" }

func (r *request) last() redis.Cmder { return r.cmds[len(r.cmds)-1] }

// err returns the outcome of the latest attempt.
func (r *request) err() error { return r.last().Err() }

func (r *request) setErr(err error) {
	for _, cmd := range r.cmds {
		cmd.SetErr(err)
	}
}

// reset forgets the latest attempt.
func (r *request) reset() {
	r.setErr(nil)
	r.answered = false
}

// appendTo adds the commands of the next attempt to batch.
func (r *request) appendTo(batch []redis.Cmder) []redis.Cmder {
	r.reset()
	batch = append(batch, r.cmds...)
	if r.once != nil || r.pinned != nil || r.kind != repeatable && len(r.cmds) == 1 {
		batch[len(batch)-1] = sentCmd{r.last(), r}
	}
	return batch
}

// maxRefusals gives the client's concurrent calls about two seconds to finish and be acknowledged.
const maxRefusals = 12

// review takes note of the latest attempt, and reports whether to make another.
func (r *request) review() (again bool) {
	switch err := r.err(); {
	case r.once != nil && r.refusesOnce(rawError(r.last())):
		r.once = nil
		return !r.mayHaveRun
	case err == nil || pinned(err) || ScriptError(r.last()) || r.wouldSkip() && (replied(err) || !SafeToRetry(err)):
		return false
	case r.once != nil && len(r.cmds) == 1 && onceFull(err):
		r.refusals++
		return r.refusals < maxRefusals
	case SafeToRetry(err), r.kind == repeatable && hasPrefix(err, "UNBLOCKED force"): // the node is shutting down
		return true
	case connectionFailed(err) || IsReply(err, retry.Unknown):
		r.mayHaveRun = true
		return (r.once != nil || r.kind == repeatable) && !streams(r.last())
	case r.once != nil && r.refusesOnce(err):
		r.once = nil
		return !r.mayHaveRun
	}
	return false
}

// refusesOnce reports whether the command did not run, but might without ONCE. That excludes
// the CROSSSLOT of a script, which may have written before it failed.
func (r *request) refusesOnce(err error) bool {
	return hasPrefix(err, "ONCE cannot wrap") || r.kind == spanningWrite && hasPrefix(err, "CROSSSLOT")
}

// finish completes the error of a request that will not be sent again.
func (r *request) finish(ctx context.Context) {
	if r.unfinished && ctx.Err() != nil {
		r.setErr(fmt.Errorf("%w: %w", ctx.Err(), r.err()))
	}
	if err := r.err(); err != nil && r.mayHaveRun && r.kind != repeatable && (!r.hasOnce() || !isCommandResult(err) && !ScriptError(r.last())) {
		r.setErr(UnknownOutcome(err))
	}
}

// keepAnswers restores the results of a pipeline whose connection has failed. go-redis gives that
// error also to the commands whose replies it had read.
func keepAnswers(sent []*request) {
	answered := false
	for _, r := range slices.Backward(sent) {
		answered = answered || r.answered || replied(r.err())
		if answered && connectionFailed(r.err()) {
			r.setErr(nil)
		}
	}
}

// stillPending reviews an attempt and returns the requests to send again. It leaves out those
// before a write that was answered, because they would now run out of order.
func stillPending(sent []*request) (pending []*request) {
	for _, r := range sent {
		if r.unfinished = r.review(); r.unfinished {
			pending = append(pending, r)
		} else if r.kind != repeatable {
			pending = nil
		}
	}
	return pending
}
