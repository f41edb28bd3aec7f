package session

import (
	"context"
	"sync"
	"time"

	"coordd/commands/session/internal/caching"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/ordering"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/scripts"
	"coordd/commands/shard"
	"coordd/commands/trait"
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
}

// requestContext ends after the request timeout.
func (x *executor) requestContext() context.Context {
	return x.backend.requests.begin(time.Now(), x.loop.on())
}

// run executes a queue's plan.
func (x *executor) run(q *queue) {
	switch p := &q.plan; {
	case p.runner == scatter: // its parts have segments of their own
		x.scatter(&p.segments[0])
	case len(p.segments) == 1:
		x.runSegment(&p.segments[0])
	default:
		x.runInParallel(p.segments)
	}
	x.dropUnorderedReads(&q.plan)
}

func (x *executor) runSegment(s *segment) {
	c := checks{x, s}
	defer func() {
		c.after().await(x.backend)
		if !s.writes || c.runner() == atomically {
			x.reads.AwaitMoves()
		}
	}()
	if !c.before() {
		return
	}
	switch runner := c.runner(); {
	case runner == blocking && !isRefusal(s.ops[0].call.spec):
		s.ops[0].extras.blocked.attempt(s)
	case runner == atomically:
		x.runAtomically(s)
	case runner == batched, runner == evaluated:
		x.runPipeline(s, runner == evaluated)
	case runner == remoteReads:
		x.readAcross(s)
	case s.writes:
		x.propose(s)
	default:
		x.read(s)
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
		s, first := &segments[i], segments[i].ops[0]
		s.ctx = ctx
		groups.Go(func() {
			defer func() {
				if fault := recover(); fault != nil {
					faults <- fault
				}
			}()
			x.runSegment(s)
			if first.err == nil {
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
