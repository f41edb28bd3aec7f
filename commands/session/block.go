package session

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/output"
	"coordd/commands/session/internal/routing"
	"coordd/commands/trait"
	"coordd/resp"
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
func (s *Session) beforeWait(r *run) {
	s.sendAll(r)
	_ = s.wire.Flush() // an error has ended the connection, which Gone reports
}

// block runs a command that may wait. The run must be empty.
func (s *Session) block(r *run, spec *commands.Spec, args []string) {
	group, possible := s.exec.blockingGroup(spec, args)
	if !possible {
		s.reject(r, args, routing.CrossSlot)
		return
	}
	s.h.crossSlot.Command(spec, args, s.isStrict())
	s.beforeWait(r)
	s.wire.ReleaseInput()
	s.client.Running(spec)
	defer func() { s.replies.Release(s.replies.Held()) }()
	b := &blocked{executor: &s.exec, call: call{number: s.number, spec: spec, args: args, once: r.once}, again: s.reads.AnnounceBlocking()}
	_, wrapped := s.auth.wrap(s.auth.judge, spec, args, false)
	logged := call{number: s.number, spec: spec, args: wrapped}
	b.logged = s.exec.withAuthor(&logged, r.once.wrap(logged))
	reply, err := b.run(group)
	left := b.waited && isClosed(s.wire.Gone())
	if left {
		s.end() // its next commands may depend on what it waited for
	}
	if err != nil {
		reply = s.node.failures().Reply(err, b.writes())
	}
	if s.state.Told() || err == nil && b.writes() && s.h.node.Tracker.Active() {
		b.awaitPushes()
	}
	r.stats.SkipWait()
	r.stats.Note(spec, args)
	if left && (err != nil || reply.IsError() && s.wire.Draining()) {
		return // as in Redis, a client that stops waiting gets no reply
	}
	if r.out.WriteView(spec, reply); s.state.Told() {
		r.out.Follow(s.number)
	}
}

// blocked is one blocking command in progress.
type blocked struct {
	*executor
	call
	logged []string // args with their metadata
	again  func()   // see Blocker
	retry  retry
	waited bool // a client that was answered at once may only have closed its sending side
}

func (b *blocked) gone() <-chan struct{} {
	b.waited = true
	return b.wire.Gone()
}

// run follows the command's keys from group to group until one answers.
func (b *blocked) run(group int) (resp.Reply, error) {
	for possible := true; ; b.again() {
		reply, err := b.attempt(group)
		if b.retry.leave(); err != nil || !commands.IsWrongGroup(reply) {
			return reply, err
		}
		if err := b.retry.await(b.executor, group, reply); err != nil {
			return resp.Reply{}, err
		}
		if group, possible = b.blockingGroup(b.spec, b.args); !possible {
			b.retry.leave()
			return resp.Error(routing.CrossSlot), nil
		}
	}
}

// blockingGroup returns the group of a blocking command, or the lowest of several.
func (x *executor) blockingGroup(spec *commands.Spec, args []string) (group int, possible bool) {
	if group, one := x.router.GroupOf(spec, args); one {
		return group, true
	}
	return routing.Lowest(x.declaredGroups(call{args: args})), x.mayCross()
}

// attempt runs the command in a group. It checks the ACL rules again before a write, and after a read.
func (b *blocked) attempt(group int) (reply resp.Reply, err error) {
	calls, judge := []call{b.call}, b.client.Judge()
	if !b.writes() {
		if reply, err = b.readWithinMemory(group); err == nil && !reply.IsError() {
			err = b.recheck(judge, calls)
		}
		return reply, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), b.node.RequestTimeout)
	defer cancel()
	if err = b.confirmRules(ctx, judge, group, calls); err != nil {
		return reply, err
	}
	waiting, _ := b.node.blockingPart(b.spec, b.args)
	short := b.node.Memory.Shortage(group)
	switch {
	case short.RefuseNewState().IsError() && waiting.Is(trait.Acquires) && b.node.Memory.LogsShortages():
		return b.tryDuring(short, group) // it either renews a lock or fails
	case short&commands.HeadroomFull != 0 && waiting.Is(trait.Delivers) && b.node.Replication.FeatureVersion() >= commands.HeadroomFeatureVersion:
		if reply, err = b.tryDuring(short, group); err != nil || reply.Kind != resp.NullArrayKind {
			return reply, err
		}
	}
	return b.wait(group, waiting, b.gone)
}

// tryDuring runs the command once, under a shortage. A waiter cannot carry one, since it may outlast it.
func (b *blocked) tryDuring(short commands.Shortage, group int) (reply resp.Reply, err error) {
	if _, one := b.router.GroupOf(b.spec, b.args); !one && b.spec.Is(trait.Delivers) {
		return b.tryAcross(b.args, false)
	}
	b.turn.Release()
	cmd := commands.EncodeCommand(nil, b.state.DB, commands.Request{Shortage: short, Command: b.logged}.Encode())
	replies, err := b.router.Cluster.Group(group).Propose(b.requestContext(), [][]byte{cmd})
	if err == nil {
		reply, _, err = resp.Parse(replies[0])
	}
	return reply, err
}

// readWithinMemory drops a large reply for which the node has no memory, and reads again when it has.
func (b *blocked) readWithinMemory(group int) (resp.Reply, error) {
	reply, err := b.wait(group, b.spec, b.gone)
	memory, _ := output.Measure(&reply)
	if slices.Contains(b.args, "$") || memory < largeReply || b.replies.Try(memory) { // a second "$" would skip entries
		return reply, err
	}
	if !b.replies.Wait(b.requestContext(), memory) {
		return resp.Error(noReplyMemory), nil
	}
	b.again()
	return b.wait(group, b.spec, func() <-chan struct{} { // the entries were deleted meanwhile
		b.replies.Release(b.replies.Held())
		return b.gone()
	})
}

// wait passes the command to Node.Waiters, and lets other connections continue once it is queued.
func (b *blocked) wait(group int, spec *commands.Spec, gone func() <-chan struct{}) (resp.Reply, error) {
	_, one := b.router.GroupOf(b.spec, b.args)
	if b.isKnownToCross() || !one && b.mayCross() {
		return b.node.Waiters.BlockAcross(b.client, group, b.state.DB, spec, b.logged, gone, b.again, b.queued, b.tryAcross)
	}
	return b.node.Waiters.BlockNotify(b.client, group, b.state.DB, spec, b.logged, gone, b.again, b.queued)
}

// queued may be called from any goroutine, and more than once.
func (b *blocked) queued() {
	b.turn.Release()
	b.retry.leave()
}

// tryAcross runs the command once, as a transaction across groups. ONCE records a null reply only if it is the last.
func (b *blocked) tryAcross(args []string, last bool) (resp.Reply, error) {
	c := b.call
	c.args = args
	b.router.Refresh()
	preferred := b.keysBefore(args)
	result := b.across(c, crossgroup.Request{SkipNull: !last, Preferred: preferred})
	if preferred != nil && result.Err == crossgroup.ErrBusy {
		return b.tryAcross(b.args, last)
	}
	return result.Reply, result.Err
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

// awaitPushes waits for the pushes from the groups of the keys, which may have moved meanwhile.
func (b *blocked) awaitPushes() {
	ctx, cancel := context.WithTimeout(context.Background(), b.node.RequestTimeout)
	defer cancel()
	b.router.Refresh()
	wait := fullPushWait
	if classOf(b.spec, b.args) == commands.RenewalBatch {
		wait = briefPushWait
	}
	var done commands.GroupSet
	for i := range b.spec.Keys.In(b.args) {
		if g := b.router.GroupOfKey(b.args[i]); !done.Has(g) {
			done |= 1 << g
			b.backend.awaitPushes(ctx, b.router.Cluster.Group(g), true, wait)
		}
	}
}

// changes runs CHANGES, which may wait.
func (s *Session) changes(r *run, spec *commands.Spec, args []string) {
	s.execute(r)
	s.beforeWait(r)
	s.wire.ReleaseInput()
	s.turn.Release()
	s.client.Running(spec)
	b := &blocked{executor: &s.exec}
	wire, err := s.node.Changes.Changes(s.client, s.state.DB, spec, args, b.requestContext, b.gone)
	if b.waited {
		if r.stats.SkipWait(); isClosed(s.wire.Gone()) {
			if s.end(); s.wire.Draining() {
				return // clients reconnect by themselves, but would report an error
			}
		}
	}
	if r.stats.Note(spec, args); err != nil {
		r.out.Write(spec, s.node.failures().Reply(err, false))
	} else {
		r.out.WriteWire(spec, wire)
	}
	if r.report(); r.out.Buffered() >= output.SendAt {
		r.out.Send()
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
