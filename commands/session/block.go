package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/output"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// blocks reports whether a command may wait.
func (n *Node) blocks(spec *commands.Spec, args []string) bool {
	spec, args = n.blockingPart(spec, args)
	return spec.Flags&commands.Blocking != 0 && n.Waiters.Blocks(spec, args)
}

// blockingPart returns the command that waits, which for LEASE DO is the inner one.
func (n *Node) blockingPart(spec *commands.Spec, args []string) (*commands.Spec, []string) {
	if spec.Is(trait.LeaseDo) {
		inner := commands.UnderLease(commands.DecodeRequest(args).Leased)
		if innerSpec, _ := n.Table.Resolve(inner); innerSpec != nil && innerSpec.Is(trait.Acquires) {
			return innerSpec, inner
		}
	}
	return spec, args
}

// beforeWait sends the replies so far, since the client may need them to end the wait.
func (s *Session) beforeWait(p *pipeline) {
	s.sendAll(p)
	_ = s.wire.Flush() // an error has ended the connection, which Gone reports
}

// block runs a command that may wait, after the queue.
func (s *Session) block(p *pipeline, spec *commands.Spec, args []string) {
	s.execute(p)
	b := &blocked{executor: &s.exec}
	if !s.join(p, spec, args, &extras{blocked: b}) {
		return
	}
	s.beforeWait(p)
	s.wire.ReleaseInput()
	b.again = s.reads.AnnounceBlocking()
	o := p.next()
	reply, failed := p.replyTo(o), o.err != nil
	defer p.reset()
	left := b.waited && isClosed(s.wire.Gone())
	if left {
		s.end() // its next commands may depend on what it waited for
	}
	p.stats.SkipWait()
	p.stats.Note(spec, args)
	if left && (failed || reply.IsError() && s.wire.Draining()) {
		return // as in Redis, a client that stops waiting gets no reply
	}
	p.out.WriteView(spec, reply)
	if s.state.Told() {
		p.out.Follow(s.number)
	}
}

// blocked is one blocking command in progress.
type blocked struct {
	*executor
	*op
	again  func()           // see Waiters
	place  crossgroup.Place // from the backoff
	waited bool             // a client that was answered at once may only have closed its sending side
}

func (b *blocked) gone() <-chan struct{} {
	b.waited = true
	return b.connection.wire.Gone()
}

// attempt is the runner of a blocking command.
func (b *blocked) attempt(s *segment) {
	if b.op != nil {
		b.again()
	}
	b.op, b.place = s.ops[0], s.queue.backoff.place
	run := b.readWithinMemory
	if b.writes() {
		run = b.write
	}
	switch reply, err := run(); {
	case err != nil:
		b.fail(err)
	case commands.IsWrongGroup(reply):
		b.refuse(reply)
	default:
		b.answer(reply)
	}
	if b.waited {
		s.queue.backoff.reset()
	}
	if !b.last().waits {
		b.router.Refresh() // the keys may have moved meanwhile
		s.groups = b.declaredGroups(b.op)
	}
}

func (b *blocked) write() (reply resp.Reply, err error) {
	waiting, _ := b.node.blockingPart(b.spec, b.args)
	short := b.node.Memory.Shortage(b.group())
	switch {
	case short.RefuseNewState().IsError() && waiting.Is(trait.Acquires) && b.node.Memory.LogsShortages():
		return b.tryDuring(short) // it either renews a lock or fails
	case short&commands.HeadroomFull != 0 && waiting.Is(trait.Delivers) && b.node.Replication.FeatureVersion() >= store.FeatureV4:
		if reply, err = b.tryDuring(short); err != nil || reply.Kind != resp.NullArrayKind {
			return reply, err
		}
	}
	return b.wait(waiting, b.gone)
}

// tryDuring runs the command once, under a shortage. A waiter cannot carry one, since it may outlast it.
func (b *blocked) tryDuring(short commands.Shortage) (reply resp.Reply, err error) {
	if b.op.route == acrossGroups {
		return b.tryAcross(b.args, false)
	}
	b.turn.Release()
	cmd := commands.EncodeCommand(nil, b.state.DB, commands.Request{Shortage: short, Command: b.withAuthor(b.op)}.Encode())
	replies, err := b.router.Cluster.Group(b.group()).Propose(b.requestContext(), [][]byte{cmd})
	if err == nil {
		reply, _, err = resp.Parse(replies[0])
	}
	return reply, err
}

// readWithinMemory drops a large reply for which the node has no memory, and reads again when it has.
func (b *blocked) readWithinMemory() (resp.Reply, error) {
	reply, err := b.wait(b.spec, b.gone)
	memory, _ := output.Measure(&reply)
	if slices.Contains(b.args, "$") || memory < largeReply || b.replies.Try(memory) { // a second "$" would skip entries
		return reply, err
	}
	if !b.replies.Wait(b.requestContext(), memory) {
		return resp.Error(noReplyMemory), nil
	}
	b.again()
	return b.wait(b.spec, func() <-chan struct{} { // the entries were deleted meanwhile
		b.replies.Release(b.replies.Held())
		return b.gone()
	})
}

// wait passes the command to Node.Waiters, and lets other connections continue once it is queued.
func (b *blocked) wait(spec *commands.Spec, gone func() <-chan struct{}) (resp.Reply, error) {
	place := b.place
	queued := func() { // may be called from any goroutine, and more than once
		b.turn.Release()
		place.Leave()
	}
	if b.mayCross() && b.node.Transactions.Enabled() {
		return b.node.Waiters.BlockAcross(b.client, b.group(), b.state.DB, spec, b.withAuthor(b.op), gone, b.again, queued, b.tryAcross)
	}
	return b.node.Waiters.BlockNotify(b.client, b.group(), b.state.DB, spec, b.withAuthor(b.op), gone, b.again, queued)
}

// tryAcross runs the command once, as a transaction across groups. ONCE records a null reply only if it is the last.
func (b *blocked) tryAcross(args []string, last bool) (resp.Reply, error) {
	b.router.Refresh()
	q, preferred := queue{x: b.executor}, b.keysBefore(args)
	o := q.add()
	*o = op{number: b.number, spec: b.spec, args: b.args, rules: b.rules, once: b.once, call: newCall(b.spec, args)}
	o.extras = &extras{derived: true, spans: true, options: crossgroup.Request{SkipNull: !last, Preferred: preferred}}
	b.executor.route(o)
	if q.next(); preferred != nil && o.err == crossgroup.ErrBusy {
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

// changes runs CHANGES, which may wait.
func (s *Session) changes(p *pipeline, spec *commands.Spec, args []string) {
	s.execute(p)
	s.beforeWait(p)
	s.wire.ReleaseInput()
	s.turn.Release()
	s.client.Running(spec)
	b := &blocked{executor: &s.exec}
	wire, err := s.node.Changes.Changes(s.client, s.state.DB, spec, args, b.requestContext, b.gone)
	if b.waited {
		if p.stats.SkipWait(); isClosed(s.wire.Gone()) {
			if s.end(); s.wire.Draining() {
				return // clients reconnect by themselves, but would report an error
			}
		}
	}
	if p.stats.Note(spec, args); err != nil {
		p.out.Write(spec, s.node.failures().Reply(err, false))
	} else {
		p.out.WriteWire(spec, wire)
	}
	if p.report(); p.out.Buffered() >= output.SendAt {
		p.out.Send()
	}
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
