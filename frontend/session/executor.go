package session

import (
	"context"
	"sync"
	"time"

	"coordd/commands/trait"
	"coordd/frontend/session/internal/caching"
	"coordd/frontend/session/internal/fanout"
	"coordd/frontend/session/internal/ordering"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/scripts"
	"coordd/frontend/shard"
	"coordd/internal/runaway"
)

// largeReply is the memory in bytes from which replies are counted in the node's reply memory,
// and after which a segment of reads ends.
const largeReply = 64 << 10

// executor runs the plans of one connection. It writes no replies: a queue makes its next plan only after
// the client has been sent the earlier ones. That backpressure bounds the memory of a pipeline.
type executor struct {
	*connection
	backend *backend
	router  *routing.Router
	fanout  fanout.Planner
	reads   *caching.Reads
	turn    *ordering.Turn

	runaway  runaway.Conn
	loop     closedLoop
	messages shard.MessageOrder
	span     span // of the current pipeline

	// largeReads is set from when a group has left ordered reads unanswered, as it does once its replies are large,
	// until remoteReads has had small ones. The other groups' later replies would be sent only to be dropped.
	largeReads bool
}

// requestContext ends after the request timeout.
func (x *executor) requestContext() context.Context {
	return x.backend.requests.begin(time.Now(), x.loop.on())
}

// run executes a plan, and gives each segment its outcome.
func (x *executor) run(p *plan) {
	switch s := &p.segments[0]; {
	case p.runner == scatter: // its parts pass the checks
		s.outcome = x.scatter(s)
	case p.runner == changeFeed: // it confirms its groups and authorizes each event itself
		s.outcome = s.ops[0].extras.blocked.readChanges(s.ops[0])
	case p.runner == atomically && x.acceptsCopies(s.ops[0].spec):
		s.outcome = x.runWhileLed(s)
	case len(p.segments) == 1:
		s.outcome = x.runSegment(s)
	default:
		x.runInParallel(p.segments)
	}
}

// runSegment takes a segment through the checks and its runner.
func (x *executor) runSegment(s *segment) (result outcome) {
	c := checks{x, s}
	defer func() {
		c.after(&result).await(x.backend)
		if !s.writes || c.runner() == atomically {
			x.reads.AwaitMoves()
		}
	}()
	if v := c.before(); v.action != proceed {
		return v.outcome()
	}
	switch runner := c.runner(); {
	case runner == blocking && !isRefusal(s.ops[0].call.spec):
		return s.ops[0].extras.blocked.attempt(s)
	case runner == atomically:
		return x.runAtomically(s)
	case runner == batched, runner == evaluated:
		return x.runPipeline(s, runner == evaluated)
	case runner == remoteReads:
		return x.readAcross(s)
	case s.writes:
		return x.propose(s)
	default:
		return x.read(s)
	}
}

// runInParallel raises the panic of any segment on the connection's goroutine, where it ends only
// the connection. A command that may give up on groups gives them little time once one has answered.
func (x *executor) runInParallel(segments []segment) {
	x.reads.Announce() // or the goroutines would race for it
	ctx, answered := segments[0].ctx, func() {}
	if segments[0].queue.parts && segments[0].traits&trait.BestEffort != 0 {
		var giveUp context.CancelFunc
		ctx, giveUp = context.WithCancel(ctx)
		defer giveUp()
		answered = sync.OnceFunc(func() { time.AfterFunc(scripts.Wait, giveUp) })
	}
	var groups sync.WaitGroup
	faults := make(chan any, len(segments))
	for i := range segments {
		s := &segments[i]
		s.ctx = ctx
		groups.Go(func() {
			defer func() {
				if fault := recover(); fault != nil {
					faults <- fault
				}
			}()
			s.outcome = x.runSegment(s)
			if !s.outcome.failed() {
				answered()
			}
		})
	}
	groups.Wait()
	close(faults)
	for fault := range faults {
		panic(fault)
	}
}

// hold counts the memory of replies that cannot be made again. They end with that of last.
func (x *executor) hold(last *op, bytes int) {
	if bytes >= largeReply {
		x.replies.Force(bytes)
		last.held += bytes
	}
}
