package session

import (
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/caching"
	"coordd/frontend/session/internal/ordering"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/session/internal/replymem"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
)

// wire is what a session needs of its connection; *resp.Conn has it.
type wire interface {
	output.Conn
	txn.Budget
	markedInput
	CloseAfterFlush()
	SetAuthenticated(bool)
	SetSubscriber(bool)
	SetListener(bool)
	ReleaseInput()
	Gone() <-chan struct{}
	Abandoned() bool
	Draining() bool
}

// connection identifies the client to the components of its session.
type connection struct {
	node    *Node
	wire    wire
	client  *core.Client
	state   core.ClientState  // the client's, as of the last local command
	replies *replymem.Account // the memory of its large replies
	outage  outage

	inProcess bool // see inProcessAddr
}

func (c *connection) redirects() bool { return c.node.Redirects && !c.inProcess }

// Session is one connection. Its methods are called by one goroutine at a time.
type Session struct {
	connection
	h *Handler

	admission admission
	auth      authorizer
	exec      executor
	router    routing.Router
	tx        txn.State
	reads     caching.Reads
	turn      ordering.Turn

	number      uint64        // of the current command, from 1
	subscribing []txn.Command // adjacent subscription changes that commit together
	handoff     handoff
}

var _ resp.BudgetSession = (*Session)(nil)

// Serve implements resp.Session. It ignores what follows a command that ends the connection.
func (s *Session) Serve(cmds []resp.Command) {
	if !s.followOutage() {
		return
	}
	p := s.h.pipelines.Get().(*pipeline)
	p.specs = p.specs[:0]
	for i := range cmds {
		_, args, _ := commandOf(s.node.Table, cmds[i].Args)
		spec, _ := s.node.Table.Resolve(args)
		p.specs = append(p.specs, spec)
	}
	anonymous := !s.awaitTurn(p.specs, cmds)
	s.beginPipeline(p)
	p.ops = slices.Grow(p.ops, min(len(cmds), maxOps)) // a long list is not kept, and would grow in many steps
	for i := range cmds {
		if isWrite(p.specs[i]) {
			p.enclosing = reachesWrite(p.specs[i+1:], cmds[i+1:])
		}
		s.take(p, p.specs[i], cmds[i].Args)
		if s.state.Closing {
			break
		}
		if anonymous && s.state.Authenticated {
			anonymous = !s.awaitTurn(p.specs[i+1:], cmds[i+1:])
		}
		if len(p.ops) == 0 {
			s.turn.Pass(s.number + 1)
		} else {
			s.turn.Pass(p.ops[0].number)
		}
	}
	s.execute(p)
	s.endPipeline(p)
}

// Discarded implements resp.BudgetSession.
func (s *Session) Discarded() {
	if !s.followOutage() {
		return
	}
	s.turn.Skip()
	p := s.h.pipelines.Get().(*pipeline)
	s.beginPipeline(p)
	s.advance(p)
	s.tx.Overflow()
	p.refuse(resp.ErrRequestTooLarge.Error())
	s.execute(p)
	s.endPipeline(p)
}

// Suspend implements resp.BudgetSession. Other connections must not wait for the unread input.
func (s *Session) Suspend(wait func()) {
	s.turn.Begin(0)
	defer s.turn.End()
	wait()
}

// awaitTurn orders commands with those of other connections. It reports false for an
// unauthenticated client, which must not be able to delay others.
func (s *Session) awaitTurn(specs []*core.Spec, cmds []resp.Command) bool {
	if !s.state.Authenticated && !s.node.Users.Open() {
		s.turn.Skip()
		return false
	}
	blocks := len(specs) > 0 && specs[0] != nil && specs[0].Is(trait.AwaitsData) && !s.tx.Open
	if blocks {
		_, args := commands.CutOnce(cmds[0].Args)
		blocks = s.node.blocks(specs[0], args)
	}
	s.turn.Await(s.number+1, specs, s.tx.Queue, blocks)
	return true
}

func (s *Session) beginPipeline(p *pipeline) {
	now := time.Now()
	s.client.Seen(now)
	s.exec.loop.request(now)
	s.outage.began = now
	p.begin(&s.exec)
	p.enclosing = false
	s.exec.span = span{}
	p.stats.Begin(s.node.Observer, s.client, now)
	p.out.Begin(output.Target{Conn: s.wire, Client: s.client, State: &s.state, Memory: s.replies, Errors: &p.stats})
}

// endPipeline passes the remaining replies to the connection, and recycles the empty pipeline.
func (s *Session) endPipeline(p *pipeline) {
	if p.stats.HasNotes() {
		p.report()
	}
	s.sendAll(p)
	if s.state.Closing {
		s.turn.Closing()
	}
	s.turn.End()
	if s.state.Closing {
		s.wire.CloseAfterFlush()
	}
	s.h.commands.Add(p.out.Served)
	s.h.errors.Add(p.stats.Errors)
	if s.exec.span.several() {
		s.h.acrossGroups.Add(s.exec.span.commands)
	}
	s.exec.loop.answered = p.stats.Began // the last interval has ended by then
	s.h.pipelines.Put(p)
}

// sendAll passes all replies to the connection.
func (s *Session) sendAll(p *pipeline) {
	s.finishSubscriptions(p)
	p.out.Send()
	s.reads.Sent()
}

// advance prepares the pipeline for the next command.
func (s *Session) advance(p *pipeline) {
	s.number++
	p.number, p.once, p.early = s.number, nil, false
	if len(p.ops) >= maxOps { // refusals count, too
		s.execute(p)
	}
	if len(p.ops) == 0 {
		s.router.Refresh()
		s.admission.noShortage = false
	}
}

// take admits one command and dispatches it. resolved is nil if it is unknown.
func (s *Session) take(p *pipeline, resolved *core.Spec, args []string) {
	s.advance(p)
	if p.once = s.admission.acknowledgement(resolved, args); p.once != nil {
		o := p.newOp(refusalCommand(s.node.Table, commands.StaleOnce))
		o.extras = &extras{acknowledges: true}
		s.enqueue(p, o)
		return
	}
	head, args, early := commandOf(s.node.Table, args)
	p.early = early
	spec, refusal := s.admission.admit(resolved, args)
	if s.interruptsSubscribing(spec) || head != nil && len(s.subscribing) > 0 {
		s.sendAll(p)
		if s.state.Closing {
			return
		}
	}
	if spec != nil && s.node.Pauses.active() && s.pause(p, spec, args) {
		if s.state.Closing {
			return
		}
		s.admission.noShortage = false
		_, refusal = s.admission.admit(resolved, args) // its permissions may have changed
	}
	s.dispatch(p, head, resolved, args, refusal)
}

// dispatch puts a command into the queue, or runs it after the queue, unless it was refused. head is
// its ONCE, or nil.
func (s *Session) dispatch(p *pipeline, head []string, spec *core.Spec, args []string, refusal string) {
	if head != nil {
		p.once, refusal = s.admission.admitOnce(head, spec, args, refusal)
	}
	if refusal != "" {
		s.reject(p, args, s.tx.Refuse(args, refusal))
		return
	}
	if len(p.ops) == 0 && p.stats.HasNotes() && spec.Conn == nil {
		p.report() // the queue is timed apart from the fast local commands before it
	}
	if s.tx.Queues(spec) {
		s.queue(p, spec, args)
		return
	}
	if s.reads.Active() {
		s.reads.Add(s.number, spec, args, s.tx.Queue)
	}
	s.monitor(spec, args)
	switch {
	case spec.Is(trait.ChangeFeed):
		s.block(p, spec, args)
	case spec.Is(trait.Lease):
		s.lease(p, spec, args)
	case spec.Flags&core.InSession != 0:
		s.transaction(p, spec, args)
	case spec.Is(trait.Subscribes | trait.Unsubscribes):
		s.subscribe(p, spec, args)
	case spec.Flags&core.Exports != 0:
		s.export(p, spec, args)
	case spec.Conn != nil:
		s.answerLocal(p, spec, args)
	case s.node.blocks(spec, args):
		s.block(p, spec, args)
	default:
		s.join(p, spec, args, nil)
	}
}

// reject answers a command that will not run.
func (s *Session) reject(p *pipeline, args []string, text string) {
	p.stats.Rejected(s.node.Table, args)
	if p.once == nil {
		p.refuse(text)
		return
	}
	spec, args := refusalCommand(s.node.Table, text)
	s.join(p, spec, args, nil)
}

// monitor feeds a command to MONITOR. Queued commands appear just before their EXEC.
func (s *Session) monitor(spec *core.Spec, args []string) {
	show := s.node.Observer.Monitor()
	if show == nil {
		return
	}
	if spec.Is(trait.Exec) && !s.tx.Aborted {
		for _, q := range s.tx.Queue {
			show(s.client, s.state.DB, q.Spec, q.Args)
		}
	}
	show(s.client, s.state.DB, spec, args)
}
