package session

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/output"
	"coordd/commands/session/internal/routing"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/resp"
)

const (
	// A stretch weighs at most stretchWeight. Apply cannot interrupt it, so a call that may be slow or
	// have a large reply counts for more.
	stretchWeight = 1024
	heavyCall     = 8

	// stretchTrips is how many round trips a transaction is worth. One that evaluates is worth twice as many.
	stretchTrips = 4
	// stretchReplies is the memory in bytes of a group's replies after which a stretch of reads ends.
	stretchReplies = 1 << 20
)

// stretchKind is what a call needs in order to be part of a stretch. Each kind includes those before it.
type stretchKind uint8

const (
	plainCalls     stretchKind = iota // use just the keys that they name, and need no metadata of their own
	wrappedCalls                      // ONCE and transactions; from feature version 4
	evaluatedCalls                    // scripts; likewise
	noStretch
)

// stretch is the next steps of a run, as far as they can run together.
type stretch struct {
	run    *run
	steps  []*step
	calls  []call // of the steps
	kind   stretchKind
	writes bool
	trips  int // that they would take one by one, beyond the first

	next          int // in the steps of the run
	weight, bytes int
	needsGroup    bool
}

// executeStretch tries to run the next steps together, and reports whether that has answered any.
func (r *run) executeStretch() bool {
	x := r.exec
	if r.steps[r.answered].number <= r.tried || x.state.Told() || r.out.Gone { // pushes follow single commands
		return false
	}
	s, v4 := r.stretch(plainCalls), x.node.Replication.FeatureVersion() >= crossgroup.PipelineFeatureVersion
	if v4 && (s.writes || !s.saves()) && r.writes {
		if s.extend(wrappedCalls); !s.saves() && !x.state.NoTouch {
			s.extend(evaluatedCalls)
		}
	}
	if len(s.steps) == 0 {
		return false
	}
	answered := 0
	switch r.tried = s.steps[len(s.steps)-1].number; {
	case !s.saves():
		return false
	case s.writes && v4:
		answered = s.runAsPipeline()
	case s.writes || !r.markReplicas():
		return s.runAsTransaction()
	default:
		answered = s.readLocally()
	}
	if r.setbacks++; answered >= stretchTrips || answered > 0 && !s.writes {
		r.setbacks = 0
	}
	// After several poor results some commands run one by one, and twice as many each time.
	alone := 1 << min(r.setbacks, 16) / 8
	if answered > 0 || s.kind != evaluatedCalls {
		r.tried = s.steps[min(max(1, answered+alone), len(s.steps))-1].number
	}
	return answered > 0
}

func (r *run) stretch(most stretchKind) *stretch {
	room := min(len(r.steps)-r.answered, 16)
	s := &stretch{run: r, steps: make([]*step, 0, room), calls: make([]call, 0, room), next: r.answered}
	s.extend(most)
	return s
}

// extend adds steps up to a kind.
func (s *stretch) extend(most stretchKind) {
	for r := s.run; s.next < len(r.steps); s.next++ {
		st := &r.steps[s.next]
		if st.line != "" {
			continue
		}
		c, kind := r.stretchCall(st)
		if kind > most {
			return
		}
		weight := max(1, len(st.tx.Queue))
		if !c.writes() || commands.ClassOf(c.spec) == commands.SlowBatch {
			weight += heavyCall - 1
		}
		needsGroup := s.needsGroup || st.needsGroup()
		if s.weight+weight > stretchWeight || s.bytes+size(c.args) > chunkBytes || needsGroup && max(s.kind, kind) == evaluatedCalls {
			return
		}
		if len(s.steps) > 0 && st.many != nil {
			s.trips += 2 * stretchTrips
		} else if len(s.steps) > 0 && s.steps[len(s.steps)-1].Share != st.Share && r.ordered {
			s.trips++
		}
		s.steps, s.calls, s.weight, s.bytes = append(s.steps, st), append(s.calls, c), s.weight+weight, s.bytes+size(c.args)
		s.kind, s.writes, s.needsGroup = max(s.kind, kind), s.writes || c.writes(), needsGroup
	}
}

func (s *stretch) saves() bool {
	switch {
	case !s.writes:
		return s.trips > 0 && s.kind == plainCalls
	case s.kind == evaluatedCalls:
		return s.trips >= 2*stretchTrips
	}
	return s.trips >= stretchTrips
}

// stretchCall returns the call of a step that has not run.
func (r *run) stretchCall(st *step) (c call, kind stretchKind) {
	if crossing, ok := st.many.(*crossing); ok && crossing.script > 0 {
		c = crossing.call
	} else if st.many != nil || st.Share < r.round || r.shares[st.Share].err != nil || r.shares[st.Share].ran(st.Call) {
		return c, noStretch
	} else {
		c = r.shares[st.Share].calls[st.Call]
	}
	switch {
	case c.isPlain():
		return c, plainCalls
	case len(st.tx.Watched) > 0 || isRefusal(c.spec) || r.exec.isHeld(c) || !st.all(namesItsKeys):
		return c, noStretch
	case c.script > 0:
		return c, evaluatedCalls
	}
	return c, wrappedCalls
}

func (c call) isPlain() bool { return c.once == nil && c.script == 0 && namesItsKeys(c.spec, c.args) }

// namesItsKeys reports whether a command has keys, and reaches others only if it is a script.
func namesItsKeys(spec *commands.Spec, args []string) bool {
	return spec.Flags&(commands.Internal|commands.AllShards) == 0 && !spec.Is(trait.Lease) && hasKeys(spec, args) &&
		commands.SortPatterns(spec, args) == nil
}

// all reports whether f holds for the step's command, or for all of its transaction.
func (st *step) all(f func(*commands.Spec, []string) bool) bool {
	for i := range st.tx.Queue {
		if q := &st.tx.Queue[i]; q.Denied != "" || !f(q.Spec, q.Args) {
			return false
		}
	}
	return len(st.tx.Queue) > 0 || f(st.spec, st.args)
}

// needsGroup reports whether a step should not run on copies: it renews a lock, or inspects a key as OBJECT does.
func (st *step) needsGroup() bool {
	return !st.all(func(spec *commands.Spec, _ []string) bool {
		return !spec.Is(trait.Renews) && (spec.Flags&commands.Write != 0 || spec.Keys.First != 2)
	})
}

// runAsPipeline returns how many steps it has answered.
func (s *stretch) runAsPipeline() int {
	x := s.run.exec
	ctx := x.requestContext()
	p, ok := s.pipeline(ctx)
	if !ok {
		return 0
	}
	var scripts *runaway.Request
	if p.Evaluate {
		later, last := s.run.scriptsAfter(s.steps[0].number - 1)
		scripts = x.node.Runaways.Begin(&x.runaway, later, last)
		defer scripts.End()
	}
	result, err := x.node.Transactions.RunPipeline(ctx, p)
	if err == nil && len(result.Reply.Elems) > 0 {
		x.afterCrossing(true, result.Groups)
	}
	for i, reply := range result.Reply.Elems {
		if c := s.calls[i]; err != nil {
			reply = x.node.failures().Reply(err, true)
		} else if c.script > 0 {
			c.reportScript(scripts, reply)
		}
		s.give(i, reply)
	}
	return len(result.Reply.Elems)
}

// pipeline makes the checks that precede a proposal. If one fails, the commands find that out one by one.
func (s *stretch) pipeline(ctx context.Context) (p crossgroup.Pipeline, ok bool) {
	x := s.run.exec
	x.throttle(s.calls)
	p = crossgroup.Pipeline{Commands: make([]crossgroup.Command, len(s.calls)), Evaluate: s.kind == evaluatedCalls, ClosedLoop: x.loop.on()}
	var groups commands.GroupSet
	for i, st := range s.steps {
		var own commands.GroupSet
		if st.many != nil {
			own = x.declaredGroups(s.calls[i])
		} else {
			own = 1 << s.run.shares[st.Share].group
		}
		group := routing.Lowest(own)
		args := x.withMetadata(x.router.Cluster.Group(group), group, s.calls[i:i+1])[0].args
		p.Commands[i] = crossgroup.Command{Call: commands.Call{DB: x.state.DB, Args: args}, Group: group, Spans: st.many != nil}
		groups |= own
	}
	for ; groups != 0; groups &= groups - 1 {
		group := routing.Lowest(groups)
		if p.Evaluate && x.node.Memory.Shortage(group) != 0 || x.node.growthRefusal(group) != "" && slices.ContainsFunc(s.calls, x.grows) {
			return p, false
		}
	}
	if slices.ContainsFunc(s.calls, x.mayPublish) {
		p.Events, p.Messages = x.node.PubSub.EventsEnabled(), x.beginMessages
	}
	home := p.Commands[0].Group
	return p, x.confirmRules(ctx, x.client.Judge(), home, s.calls) == nil &&
		(!p.Evaluate || x.provideScripts(x.router.Cluster.Group(home), &share{group: home, scripts: 1}, s.calls) == nil)
}

// runAsTransaction is for reads from other nodes, and for writes below feature version 4.
func (s *stretch) runAsTransaction() (answered bool) {
	x := s.run.exec
	var work commands.Transaction
	for _, c := range s.calls {
		work.Calls = append(work.Calls, commands.Call{DB: x.state.DB, Args: c.args})
	}
	args := work.Encode(!s.writes)
	result := x.across(call{spec: x.node.Table.Lookup(args[0]), args: args}, crossgroup.Request{NoWait: true, ReadBudget: stretchReplies})
	replies := result.Reply.Elems
	switch failures := x.node.failures(); {
	case result.Err != nil && s.writes && result.Err != crossgroup.ErrBusy && failures.Unknown(result.Err):
		replies = slices.Repeat([]resp.Reply{failures.Reply(result.Err, true)}, len(s.steps))
	case !s.writes:
		if at := slices.IndexFunc(replies, commands.IsLimitError); at >= 0 {
			replies, s.run.tried = replies[:at], s.steps[at].number
		}
	}
	for i, reply := range replies {
		s.give(i, reply)
	}
	return len(replies) > 0
}

// give answers a step. The first reply to a share starts a new chunk.
func (s *stretch) give(i int, reply resp.Reply) {
	r, st := s.run, s.steps[i]
	if st.many != nil {
		r.stats.ErrorsInside(st.tx.Queue, reply.Elems)
		st.many = fanout.GatherFunc(func() resp.Reply { return reply })
		return
	}
	sh := &r.shares[st.Share]
	if st.Call == 0 || sh.calls[st.Call-1].number < s.steps[0].number {
		r.exec.nextChunk(sh)
		sh.writes = false
	}
	memory, _ := output.Measure(&reply)
	r.exec.hold(sh, memory)
	sh.views = append(sh.views, reply)
}
