package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/block"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/output"
	"coordd/internal/wait"
	"coordd/resp"
)

// blocks reports whether a command may wait.
func (n *Node) blocks(spec *core.Spec, args []string) bool {
	spec, args = n.blockingPart(spec, args)
	return spec.Flags&core.Blocking != 0 && n.Waiters.Blocks(spec, args)
}

// blockingPart returns the command that waits, which for LEASE DO is the inner one.
func (n *Node) blockingPart(spec *core.Spec, args []string) (*core.Spec, []string) {
	if spec.Is(trait.LeaseDo) {
		inner := commands.UnderLease(commands.DecodeRequest(args).Leased)
		if innerSpec, _ := n.Table.Resolve(inner); innerSpec != nil && innerSpec.Is(trait.Acquires) {
			return innerSpec, inner
		}
	}
	return spec, args
}

// beforeWait sends the replies so far, since the client may need them to end the wait. Any number of clients can
// wait, so it keeps no buffer for them.
func (s *Session) beforeWait(p *pipeline) {
	s.sendAll(p)
	_ = s.wire.Flush() // an error has ended the connection, which Gone reports
	p.out.FreeBuffer()
}

// block runs a command that may wait, after the queue.
func (s *Session) block(p *pipeline, spec *core.Spec, args []string) {
	s.execute(p)
	p.freeLists()
	b := &blocked{executor: &s.exec}
	if !s.join(p, spec, args, &extras{blocked: b}) {
		return
	}
	s.beforeWait(p)
	s.wire.ReleaseInput()
	b.again = s.reads.AnnounceBlocking()
	o := p.next()
	defer p.reset()
	if b.waited || !spec.Is(trait.ChangeFeed) {
		p.stats.SkipWait()
	}
	p.stats.Note(spec, args)
	s.exec.span.add(o)
	if b.waited && wait.IsClosed(s.wire.Gone()) {
		s.end() // its next commands may depend on what it waited for
		stopping := s.wire.Draining() && o.reply().IsError()
		if o.err != nil || stopping {
			return // as in Redis, a client that stops waiting gets no reply
		}
	}
	if o.wire != nil {
		p.out.WriteWire(spec, o.wire)
	} else {
		p.out.WriteView(spec, p.replyTo(o))
	}
	if s.state.Told() {
		p.out.Follow(s.number)
	}
}

// blocked is one blocking command in progress.
type blocked struct {
	*executor
	*op
	again  func()           // block.Request.Reread
	place  crossgroup.Place // from the backoff
	waited bool             // a client that was answered at once may only have closed its sending side
}

func (b *blocked) gone() <-chan struct{} {
	b.waited = true
	return b.connection.wire.Gone()
}

// attempt is the runner of a blocking command.
func (b *blocked) attempt(s *segment) outcome {
	if b.op != nil {
		b.again()
	}
	b.op, b.place = s.ops[0], s.queue.backoff.place
	run := b.readWithinMemory
	if b.writes() {
		run = b.write
	}
	var result outcome
	switch o := run(b.request()); o.State {
	case block.Failed:
		result = stopAfter(0, failedWith(o.Err))
	case block.Moved:
		result = stopAfter(0, refusedBy(o.Reply))
	default:
		b.view = o.Reply
		b.router.Refresh() // the keys may have moved meanwhile
		result = outcome{answered: 1, groups: b.declaredGroups(b.op)}
	}
	result.waited = b.waited
	return result
}

// request returns the op for package block. Other connections continue once it is queued.
func (b *blocked) request() *block.Request {
	spec, _ := b.node.blockingPart(b.spec, b.args)
	place := b.place
	r := &block.Request{
		Client: b.client, Group: b.group(), DB: b.state.DB, Spec: spec, Args: b.withAuthor(b.op),
		Gone: b.gone, Reread: b.again,
		Queued: func() {
			b.turn.Release()
			place.Leave()
		},
	}
	if b.mayCross() {
		r.Transact = b.tryAcross
	}
	return r
}

func (b *blocked) write(r *block.Request) block.Outcome {
	switch short := b.node.Memory.Shortage(b.group()); {
	case short.RefuseNewState().IsError() && r.Spec.Is(trait.Acquires):
		return blockOutcome(b.tryDuring(short)) // it either renews a lock or fails
	case short&core.HeadroomFull != 0 && r.Spec.Is(trait.Delivers|trait.OnlyMoves):
		o := blockOutcome(b.tryDuring(short))
		if nothingToMove := o.State == block.Served && o.Reply.Kind == resp.NullKind; o.State != block.Empty && !nothingToMove {
			return o
		}
	}
	return b.node.Waiters.Wait(*r)
}

// blockOutcome classifies the reply to a blocking command.
func blockOutcome(reply resp.Reply, err error) block.Outcome {
	switch {
	case err != nil:
		return block.Outcome{State: block.Failed, Err: err}
	case commands.IsWrongGroup(reply):
		return block.Outcome{State: block.Moved, Reply: reply}
	case reply.Kind == resp.NullArrayKind:
		return block.Outcome{State: block.Empty, Reply: reply}
	}
	return block.Outcome{State: block.Served, Reply: reply}
}

// tryDuring runs the command once, under a shortage. A waiter cannot carry one, since it may outlast it.
func (b *blocked) tryDuring(short core.Shortage) (reply resp.Reply, err error) {
	if b.op.route == acrossGroups {
		return b.tryAcross(b.args, false)
	}
	b.turn.Release()
	cmd := core.EncodeCommand(nil, b.state.DB, commands.Request{Shortage: short, Command: b.withAuthor(b.op)}.Encode())
	replies, err := b.router.Cluster.Group(b.group()).Propose(b.requestContext(), [][]byte{cmd})
	if err == nil {
		reply, _, err = resp.Parse(replies[0])
	}
	return reply, err
}

// readWithinMemory drops a large reply for which the node has no memory, and reads again when it has.
func (b *blocked) readWithinMemory(r *block.Request) block.Outcome {
	o := b.node.Waiters.Wait(*r)
	memory, _ := output.Measure(&o.Reply)
	if memory < largeReply || r.StartsAtEnd() || b.replies.Try(memory) {
		return o
	}
	o = block.Outcome{State: block.Served, Reply: resp.Error(noReplyMemory)}
	if !b.replies.Wait(b.requestContext(), memory) {
		return o
	}
	b.again()
	r.Gone = func() <-chan struct{} { // the entries were deleted meanwhile
		b.replies.Release(b.replies.Held())
		return b.gone()
	}
	return b.node.Waiters.Wait(*r)
}

// tryAcross runs the command once, as a transaction across groups. ONCE records a null reply only if it is the last.
func (b *blocked) tryAcross(args []string, last bool) (resp.Reply, error) {
	b.router.Refresh()
	q, preferred := queue{x: b.executor, outage: new(outage)}, b.keysBefore(args)
	o := q.add()
	*o = b.part()
	o.call = newCall(b.spec, args)
	o.extras = &extras{derived: true, spans: true, options: crossgroup.Request{SkipNull: !last, Preferred: preferred}}
	b.executor.route(o)
	q.next()
	if preferred != nil && o.err == crossgroup.ErrBusy {
		return b.tryAcross(b.args, last)
	}
	return o.reply(), o.err
}

// keysBefore returns the keys that a pop prefers to that of part, its form for one key.
func (b *blocked) keysBefore(part []string) (keys []string) {
	if len(part) == len(b.args) || part[0] != b.args[0] {
		return nil
	}
	own := part[slices.Collect(b.spec.Keys.In(part))[0]]
	for at := range b.spec.Keys.In(b.args) {
		if b.args[at] == own {
			break
		}
		keys = append(keys, b.args[at])
	}
	return keys
}

// readChanges is the runner of CHANGES.
func (b *blocked) readChanges(o *op) outcome {
	b.turn.Release()
	wire, err := b.node.Changes.Changes(b.client, b.state.DB, o.spec, o.args, b.requestContext, b.gone)
	if err != nil {
		return stopAfter(0, failedWith(err))
	}
	o.wire = wire
	return outcome{answered: 1}
}
