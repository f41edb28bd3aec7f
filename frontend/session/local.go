package session

import (
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
)

// answerLocal runs a command on the connection or the node, after the queue. An independent one runs at once,
// so that the writes around it share a commit, unless pushes must keep their place before its reply.
func (s *Session) answerLocal(p *pipeline, spec *core.Spec, args []string) {
	if spec.Is(trait.Independent) && len(p.ops) > 0 && !s.state.Told() {
		p.newOp(spec, args).answer(s.local(spec, args))
		return
	}
	s.execute(p)
	p.stats.Note(spec, args)
	p.out.Write(spec, s.localUnlessFailed(spec, args))
	if spec.Flags&core.PubSub != 0 {
		s.recheckChannels(s.auth.judge, spec, args)
		s.sendAll(p) // messages wait until it is confirmed
	}
	if spec.Flags&core.Fast == 0 {
		p.report()
	}
}

// localUnlessFailed is local outside a transaction, which an outage has either stopped or spared as a whole.
func (s *Session) localUnlessFailed(spec *core.Spec, args []string) resp.Reply {
	if spec.Is(trait.NeedsQuorum|trait.Subscribes) && s.outage.coversAll(s.router.Active) {
		return s.node.failures().Reply(s.outage.err, false)
	}
	return s.local(spec, args)
}

// local calls the handler of a local command.
func (s *Session) local(spec *core.Spec, args []string) resp.Reply {
	s.client.Running(spec)
	if spec.Is(trait.Resets) {
		s.tx.End()
		s.leave(false) // first, so that the last messages are in the old protocol
	}
	if spec.Is(trait.Quits) {
		s.deliverLastMessages(s.turn.Release) // a client stops reading at the reply
	}
	if pushes := spec.Is(trait.FollowsPushes) && s.state.Told(); pushes || spec.Is(trait.ShowsApplied) {
		s.h.backend.catchUp()
		if pushes {
			s.node.PubSub.Delivered()
		}
	}
	defer s.refresh()
	if spec.Is(trait.NeedsQuorum) {
		return s.exec.callWithQuorum(spec, args)
	}
	return spec.Conn(s.client, args)
}

// callWithQuorum begins an outage if a handler fails for lack of a quorum. Some can only answer ERR, but
// all have waited for the request timeout by then.
func (x *executor) callWithQuorum(spec *core.Spec, args []string) resp.Reply {
	began := time.Now()
	reply := spec.Conn(x.client, args)
	timedOut := reply.IsError() && time.Since(began) >= x.node.RequestTimeout
	if timedOut || failure.IsOutage(reply) {
		x.outage.add(x.stoppedByFailure(0, false), x.node.Unavailable)
	}
	return reply
}

// refresh copies the client's state after a local command may have changed it.
func (c *connection) refresh() {
	was := c.state
	c.state = c.client.State()
	if c.state.Authenticated != was.Authenticated {
		c.wire.SetAuthenticated(c.state.Authenticated)
	}
	if c.state.Subscribed() != was.Subscribed() {
		c.wire.SetSubscriber(c.state.Subscribed())
	}
	if c.state.Listens() != was.Listens() {
		c.wire.SetListener(c.state.Listens())
	}
}

// end closes the connection after the replies so far. No further command runs.
func (c *connection) end() {
	c.client.Change(func(state *core.ClientState) { state.Closing = true })
	c.refresh()
}

// subscribe starts a subscription change. Its reply is sent after finishSubscriptions.
func (s *Session) subscribe(p *pipeline, spec *core.Spec, args []string) {
	s.execute(p)
	s.node.PubSub.Defer(s.client)
	s.subscribing = append(s.subscribing, txn.Command{Spec: spec, Args: args, Judge: s.auth.judge})
	p.stats.Note(spec, args)
	p.out.Write(spec, s.localUnlessFailed(spec, args))
	p.report()
}

// interruptsSubscribing reports whether subscription changes must be answered before a command,
// which is nil if it was refused. Subscribing and unsubscribing never commit together: a
// message could then follow the confirmation that ends its subscription.
func (s *Session) interruptsSubscribing(spec *core.Spec) bool {
	return len(s.subscribing) > 0 && (spec == nil || !spec.Is(s.subscribing[0].Spec.Traits&(trait.Subscribes|trait.Unsubscribes)))
}

// finishSubscriptions waits for subscription changes to commit.
func (s *Session) finishSubscriptions(p *pipeline) {
	if len(s.subscribing) == 0 {
		return
	}
	s.node.PubSub.Finish(s.client)
	for _, q := range s.subscribing {
		s.recheckChannels(q.Judge, q.Spec, q.Args)
	}
	s.subscribing = nil
	p.stats.SkipWait()
}
