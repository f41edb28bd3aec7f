package failover

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
	"coordd/internal/wait"
)

// retryFor limits how long a command is repeated. It is well below the server's once-retention.
const retryFor = 30 * time.Second

var backoff = retry.Backoff{Min: 10 * time.Millisecond, Max: 250 * time.Millisecond, Jitter: true}

// Mode tells a Sender what the caller knows about a command.
type Mode uint8

const (
	// Idempotent commands are repeated without ONCE.
	Idempotent Mode = iota + 1
	// Urgent commands have connections of their own. They are sent without ONCE, so that a lock
	// does not depend on the server's memory for sessions, and repeated only if they did not run.
	Urgent
	// Waiting commands are those of lock waiters, on connections of their own. They are repeated only
	// if they did not run: a repeat under the caller's ONCE would lose the owner's position in the queue.
	Waiting
	// Early is Urgent for renewals that a slow command does not delay. They must not queue behind those that it does.
	Early
	// Together is a pipeline for RunTogether, which a derived client cannot call.
	Together
)

type modeKey struct{}

// With returns a context for commands of mode m.
func (m Mode) With(ctx context.Context) context.Context { return context.WithValue(ctx, modeKey{}, m) }

func modeOf(ctx context.Context) Mode {
	m, _ := ctx.Value(modeKey{}).(Mode)
	return m
}

// Sender is a redis.Hook that repeats commands through the failures of nodes.
type Sender struct {
	monitor   *Monitor
	pools     pools
	redirects *redirects
	sessions  sessions
}

// NewClient returns a go-redis client that follows m, and its hook. Both must be closed.
func NewClient(m *Monitor, opt redis.Options) (*redis.Client, *Sender) {
	opt.Addr = m.current().addr // only a label: the dialer chooses
	r := &redirects{monitor: m, opt: opt, targets: map[string]*target{}}
	s := &Sender{monitor: m, pools: newPools(opt, r.dial), redirects: r}
	if !m.cfg.Local && !m.cfg.NoRouting {
		m.routes.Store(newRoutes(m, opt.DB))
	}
	go wait.Every(m.ctx, acknowledgeAfter/2, func() { s.sessions.acknowledge(m.ctx, s.pools[Urgent], acknowledgeAfter) })
	// A full-duplex auto-pipeliner writes a command before any hook sees it. Without a pool for pipelines,
	// go-redis falls back to one that sends batches through the hooks.
	opt.PipelinePoolSize = -1
	db := newPool(opt, r.dial)
	db.AddHook(s)
	return db, s
}

// Close acknowledges the last replies, and closes the Monitor.
func (s *Sender) Close() {
	s.sessions.acknowledge(s.monitor.ctx, s.pools[Urgent], 0)
	s.pools.close()
	s.monitor.Close()
}

// DialHook implements redis.Hook.
func (s *Sender) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements redis.Hook. go-redis calls it again for each redis.Tx and redis.Conn.
func (s *Sender) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	var queuing atomic.Bool // the caller has sent a MULTI of its own
	return func(ctx context.Context, cmd redis.Cmder) error {
		switch name := cmd.Name(); name {
		case "multi", "exec", "discard", "reset":
			queuing.Store(name == "multi")
		}
		numbered := cmd.Name() == "once" && modeOf(ctx) != 0
		if kindOf(cmd) == direct && !numbered || queuing.Load() {
			return next(ctx, cmd)
		}
		return s.runCommand(ctx, cmd, s.pools.choose(ctx, next))
	}
}

func (s *Sender) runCommand(ctx context.Context, cmd redis.Cmder, process redis.ProcessHook) error {
	r := &request{cmds: []redis.Cmder{cmd}, kind: kindOf(cmd)}
	lookUp := func(ctx context.Context, lookup redis.Cmder) error { return s.runCommand(ctx, lookup, process) }
	if err := r.pinStreams(ctx, lookUp); err != nil {
		return err
	}
	s.runRouted(ctx, []*request{r}, func(ctx context.Context, cmds []redis.Cmder) error {
		err := s.redirects.follow(process(ctx, cmds[0]), func(t *target) error { return t.send(ctx, cmds[0]) })
		cmds[0].SetErr(err)
		return err
	})
	return cmd.Err()
}

// RunTogether sends writes on one key as a pipeline with ONCE, and sets their results. They must not block. They use
// the connections for releases, so hooks do not see them.
func (s *Sender) RunTogether(ctx context.Context, cmds []redis.Cmder) {
	requests := make([]*request, len(cmds))
	for i := range cmds {
		requests[i] = &request{cmds: cmds[i : i+1]}
	}
	s.runRouted(ctx, requests, func(ctx context.Context, cmds []redis.Cmder) error {
		err := processTogether(ctx, s.pools[Urgent], cmds)
		return s.redirects.follow(err, func(t *target) error { return t.sendTogether(ctx, cmds) })
	})
}

// runRouted is run, but the first attempt begins at the leader if ctx has a Route.
func (s *Sender) runRouted(ctx context.Context, requests []*request, send redis.ProcessPipelineHook) {
	route, ctx := takeRoute(ctx)
	routes := s.monitor.routes.Load()
	if route == nil || routes == nil {
		s.run(ctx, requests, send)
		return
	}
	next := routes.leaderOf(route.Key)
	s.run(ctx, requests, func(ctx context.Context, cmds []redis.Cmder) error {
		to, first := next, requests[0]
		next = nil
		if to == nil || !first.hasOnce() && !route.Harmless {
			return send(ctx, cmds)
		}
		if to.try(ctx, requests, cmds) {
			return firstErr(cmds)
		}
		return send(ctx, cmds)
	})
}

// ProcessPipelineHook implements redis.Hook.
func (s *Sender) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if modeOf(ctx) == Together {
			s.RunTogether(Mode(0).With(ctx), cmds)
			return firstErr(cmds)
		}
		next := s.pools.chooseForPipeline(ctx, next)
		isDirect := func(cmd redis.Cmder) bool { return kindOf(cmd) == direct }
		switch last := len(cmds) - 1; {
		case last > 0 && cmds[0].Name() == "multi" && cmds[last].Name() == "exec" && !slices.ContainsFunc(cmds[1:last], isDirect):
			s.run(ctx, []*request{{cmds: cmds}}, next)
		case slices.ContainsFunc(cmds, isDirect):
			return next(ctx, cmds)
		default:
			s.runPipeline(ctx, cmds, next)
		}
		return firstErr(cmds)
	}
}

// runPipeline waits for the reply to each spanning write before it sends the commands after it,
// which would otherwise overtake one that has to be sent again without ONCE.
func (s *Sender) runPipeline(ctx context.Context, cmds []redis.Cmder, send redis.ProcessPipelineHook) {
	requests := make([]request, len(cmds))
	var part []*request
	for i, cmd := range cmds {
		r := &requests[i]
		r.cmds, r.kind = cmds[i:i+1], kindOf(cmd)
		if part = append(part, r); r.kind != spanningWrite && i < len(cmds)-1 {
			continue
		}
		s.run(ctx, part, send)
		if err := r.err(); r.unfinished || err != nil && !replied(err) {
			(&request{cmds: cmds[i+1:]}).setErr(err)
			return
		}
		part = nil
	}
}

// run sends requests until each has its result, ctx ends or retryFor has passed.
func (s *Sender) run(ctx context.Context, requests []*request, send redis.ProcessPipelineHook) {
	switch mode := modeOf(ctx); {
	case mode == Idempotent:
		for _, r := range requests {
			r.kind = repeatable
		}
	case mode == 0 && slices.ContainsFunc(requests, func(r *request) bool { return r.kind != repeatable }):
		session := s.sessions.take()
		defer s.sessions.put(session)
		session.number(requests)
	}
	pending, began := requests, time.Now()
	for attempt := 0; attempt == 0 || s.pause(ctx, attempt-1); attempt++ {
		if attempt > 0 && time.Since(began) > retryFor {
			break
		}
		sent := time.Now()
		s.attempt(ctx, pending, send)
		if blocks(pending[0].last()) && time.Since(sent) > retryFor/2 { // it was waiting, not failing
			began = time.Now()
		}
		if pending = stillPending(pending); len(pending) == 0 {
			break
		}
		if onceFull(pending[0].err()) {
			s.sessions.acknowledge(ctx, s.pools[Urgent], 0)
		}
		if r := pending[0]; len(r.cmds) > 1 && replied(r.err()) {
			// EXEC has ended any WATCH, so the transaction must not be repeated on its connection.
			s.monitor.reconnect()
		}
	}
	for _, r := range requests {
		r.finish(ctx)
	}
}

// pause waits after a failed attempt, and returns false if ctx has ended. Close cuts it short,
// so that no goroutine outlives the client; the next attempt then fails with redis.ErrClosed.
func (s *Sender) pause(ctx context.Context, attempt int) bool {
	pausing, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.monitor.ctx, cancel)()
	backoff.Wait(pausing, attempt)
	return ctx.Err() == nil
}

func (s *Sender) attempt(ctx context.Context, requests []*request, send redis.ProcessPipelineHook) {
	batch := make([]redis.Cmder, 0, len(requests))
	for _, r := range requests {
		batch = r.appendTo(batch)
	}
	err := send(ctx, batch)
	if err != nil && firstErr(batch) == nil { // go-redis does not pass a failed login on to the commands
		(&request{cmds: batch}).setErr(err)
	}
	keepAnswers(requests)
	for _, r := range requests {
		if r.err() != nil && !ScriptError(r.last()) {
			s.monitor.observe(r.err())
		}
	}
}

func firstErr(cmds []redis.Cmder) error {
	for _, cmd := range cmds {
		if err := cmd.Err(); err != nil {
			return err
		}
	}
	return nil
}
