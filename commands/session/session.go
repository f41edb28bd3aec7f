package session

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"coordd/commands"
	"coordd/internal/arrival"
	"coordd/internal/replymem"
	"coordd/internal/runaway"
	"coordd/resp"
	"coordd/ring"
)

// Handler makes a Session for each connection; it implements resp.Handler.
type Handler struct {
	cfg   Config
	runs  sync.Pool // of *run: an idle connection holds none
	joint sync.Pool // of *jointRequest
	stat  counters

	order   *arrival.Order
	pushes  atomic.Int64 // since the last blocking command; see orderedPushes
	scans   scanScopes
	watched watchedKeys
	scripts scriptChecks
	grants  atomic.Uint64 // see grantingGroup

	layout       atomic.Pointer[layout]    // see currentLayout
	lastFallback atomic.Pointer[time.Time] // see availableGroup
	crossSlot    crossSlotCounters

	replies *replymem.Pool
	bulk    [ring.MaxGroups]*semaphore.Weighted // see bulkBytes

	featureVersion atomic.Int64 // one that the cluster is known to have reached

	acknowledged atomic.Uint64 // successful proposals
	caughtUp     atomic.Uint64 // how many of them catchUp has waited for

	requests patience // of who waits for the log
	reads    patience // of who reads, until somebody looks whether he is there
}

// counters feed Stats.
type counters struct{ commands, errors atomic.Uint64 }

// Stats counts what the sessions of a node have done since it started.
type Stats struct {
	Commands uint64 // commands answered
	Errors   uint64 // of them with an error, and errors inside transactions

	WatchedKeys int // distinct keys of WATCH, now
}

// New makes a Handler. The Config is checked by Validate.
func New(cfg Config) (*Handler, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Cluster = cfg.cluster()
	if cfg.Budget == nil {
		cfg.Budget = func() int { return commands.MaxBudget }
	}
	cfg.Runaways = cmp.Or(cfg.Runaways, runaway.NewGuard())
	h := &Handler{cfg: cfg, order: arrival.New(maxOrderWait), crossSlot: newCrossSlotCounters(cfg.Table), replies: replymem.New(cfg.Budget)}
	for g := range h.bulk {
		h.bulk[g] = semaphore.NewWeighted(bulkInFlight)
	}
	h.requests.lasts, h.reads.lasts = cfg.RequestTimeout, min(watchAfter, cfg.RequestTimeout)
	h.requests.looping, h.reads.looping = cfg.Looping, cfg.Looping
	h.runs.New = func() any { return new(run) }
	h.joint.New = func() any { return &jointRequest{h: h} }
	return h, nil
}

// Stats returns the counters. Safe for many goroutines.
func (h *Handler) Stats() Stats {
	return Stats{Commands: h.stat.commands.Load(), Errors: h.stat.errors.Load(), WatchedKeys: h.watched.len()}
}

// Open implements resp.Handler.
func (h *Handler) Open(c *resp.Conn) resp.Session {
	if h.protects(c.RemoteAddr()) {
		c.TurnAway(errProtected)
		return turnedAway{}
	}
	client := commands.NewClient(commands.ClientConfig{
		ID: c.ID(), Addr: c.RemoteAddr(), LocalAddr: c.LocalAddr(), TLS: c.Encrypted(), Created: c.CreatedAt(),
		Buffers: func() (query, output int) { return c.QueryBuffer(), c.OutputBuffer() },
		Push:    c.PushShared, AwaitPushed: c.AwaitPushed, Kill: c.Kill, FD: c.FD, Stream: streamWriter{c},
		Origin:        h.cfg.Users.Origin(),
		Authenticated: h.cfg.Users.Open(),
		Scope:         h.scopeOf(c),
	})
	s := h.open(c, client)
	s.order.Conn, s.batched.conn = h.order.Conn(c.NetConn()), c
	return s
}

// wire is what a session needs of its connection; *resp.Conn has it.
type wire interface {
	Write(p []byte)
	Flush() error
	WriteInParts(size int, write func())
	CloseAfterFlush()
	SetAuthenticated(bool)
	SetSubscriber(bool)
	SetListener(bool)
	Retain(bytes int) bool
	ReleaseInput()
	Gone() <-chan struct{}
	Draining() bool
}

// Session is one connection. Its methods are called by one goroutine at a time.
type Session struct {
	cfg     *Config
	h       *Handler
	wire    wire
	client  *commands.Client
	state   commands.ClientState // the client's, as of the last local command
	tx      transaction
	number  uint64         // of the present command, from 1
	reads   []reading      // for announce
	judge   commands.Judge // which has let the present command pass
	loop    loop
	order   ordering
	batched batched
	replies *replymem.Account // the memory of large replies
	runaway runaway.Conn

	confirmed []string // the leases that the present command has found in their groups

	layout    *layout // changes only between the rounds of a run
	scanEpoch uint64  // of the slot map when the connection opened or last began a SCAN
}

func (h *Handler) open(w wire, client *commands.Client) *Session {
	h.cfg.Clients.add(client)
	h.cfg.Users.Enter(client) // it is registered by now, so no change of users misses it
	s := &Session{cfg: &h.cfg, h: h, wire: w, client: client, state: client.State()}
	s.order.Conn = h.order.Conn(nil)
	s.replies = h.replies.Open(client.Kill)
	s.layout = h.currentLayout()
	s.scanEpoch = s.layout.Epoch
	w.SetAuthenticated(s.state.Authenticated)
	return s
}

// Close implements resp.Session.
func (s *Session) Close() {
	defer s.order.Close()
	s.replies.Release(s.replies.Held()) // after a panic
	s.h.watched.remove(s.tx.watches)
	s.client.End()
	s.leave(true)
	s.cfg.Clients.remove(s.client)
}

// leave ends what features hold for the connection.
func (s *Session) leave(ended bool) {
	if s.cfg.Leave != nil {
		s.cfg.Leave(s.client, ended)
	}
}

// Serve implements resp.Session: it carries out one pipeline. Commands on data
// are gathered into runs; a local command is carried out on the spot, after
// the run before it. What follows a command that ends the connection is not
// looked at.
func (s *Session) Serve(cmds []resp.Command) {
	s.awaitTurn(cmds)
	r := s.beginPipeline(time.Now())
	for i := range cmds {
		s.take(r, cmds[i].Args)
		if s.state.Closing {
			break
		}
		s.passTurn(r, cmds[i+1:])
	}
	s.carryOut(r)
	s.endPipeline(r)
}

func (s *Session) beginPipeline(now time.Time) *run {
	s.client.Seen(now)
	r := s.h.runs.Get().(*run)
	r.began = now
	s.loop.asks(now)
	return r
}

// endPipeline passes the remaining replies to the connection, and recycles the empty run.
func (s *Session) endPipeline(r *run) {
	if len(r.noted) > 0 {
		s.fold(r)
	}
	s.sendAll(r)
	s.endTurn()
	if s.state.Closing {
		s.wire.CloseAfterFlush()
	}
	s.h.stat.commands.Add(r.served)
	s.h.stat.errors.Add(r.failed)
	r.served, r.failed = 0, 0
	s.loop.answered = r.began // the last stretch has ended by then
	s.h.runs.Put(r)
}

// advance prepares the run for the next command.
func (s *Session) advance(r *run) {
	s.number++
	r.number, s.confirmed = s.number, nil
	if len(r.steps) >= runCommands { // refusals count, too
		s.carryOut(r)
	}
	if len(r.steps) == 0 {
		s.layout = s.h.currentLayout()
	}
}

// take admits one command and puts it into the run, or carries it out if it
// is a local one.
func (s *Session) take(r *run, args []string) {
	s.advance(r)
	spec, refusal := s.admit(args)
	if s.interruptsDeferred(spec) {
		if s.sendAll(r); s.state.Closing {
			return
		}
	}
	if spec != nil && s.paused() && s.pause(r, spec, args) {
		if s.state.Closing {
			return
		}
		spec, refusal = s.admit(args) // what it may do can have changed
	}
	s.dispatch(r, spec, args, refusal)
}

// dispatch acts on the result of admit.
func (s *Session) dispatch(r *run, spec *commands.Spec, args []string, refusal resp.Reply) {
	if spec == nil {
		s.turnedAway(args)
		r.refuse(s.rejected(args, refusal.Str))
		return
	}
	if s.tracks() {
		s.remember(spec, args)
	}
	s.show(spec, args)
	if len(r.steps) == 0 && len(r.noted) > 0 && spec.Conn == nil {
		s.fold(r) // quick local commands came before: the run has its own time
	}
	switch {
	case s.tx.open && !immediate[spec.Name]:
		s.queue(r, spec, args)
	case spec.Name == "changes":
		s.changes(r, spec, args)
	case isLeaseCommand(spec):
		s.lease(r, spec, args)
	case spec.Flags&commands.InSession != 0:
		s.own(r, spec, args)
	case s.defers(spec):
		s.deferSubscription(r, spec, args)
	case spec.Flags&commands.Exports != 0:
		s.export(r, spec, args)
	case spec.Conn != nil:
		s.carryOut(r)
		s.note(r, spec, args)
		s.write(r, spec, s.local(spec, args))
		if spec.Flags&commands.PubSub != 0 {
			s.stillPermitted(spec, args)
			s.sendAll(r) // messages wait until it is confirmed
		}
		if spec.Flags&commands.Fast == 0 {
			s.fold(r)
		}
	case s.blocks(spec, args):
		s.carryOut(r)
		s.block(r, spec, args)
	default:
		s.join(r, spec, args)
	}
}

// join puts a command on data into the run.
func (s *Session) join(r *run, spec *commands.Spec, args []string) {
	alone := changesPrograms(spec) || needsAnyGroup(spec) && !s.layout.sole
	if alone || !r.fits(spec, args) {
		s.carryOut(r)
	}
	r.count(spec, args)
	s.client.Running(spec)
	s.route(r, spec, args)
	if alone {
		s.carryOut(r)
	}
}

// local carries out a command on the connection or the node.
func (s *Session) local(spec *commands.Spec, args []string) resp.Reply {
	s.client.Running(spec)
	if spec.Name == "reset" {
		s.endTransaction()
		s.leave(false) // first: messages are in the protocol that was spoken when they came
	}
	s.catchUpFor(spec)
	reply := spec.Conn(s.client, args)
	s.learn()
	return reply
}

// learn takes over what a local command has changed.
func (s *Session) learn() {
	was := s.state
	s.state = s.client.State()
	if s.state.Authenticated != was.Authenticated {
		s.wire.SetAuthenticated(s.state.Authenticated)
	}
	if s.state.Subscribed() != was.Subscribed() {
		s.wire.SetSubscriber(s.state.Subscribed())
	}
	if s.state.Listens() != was.Listens() {
		s.wire.SetListener(s.state.Listens())
	}
}

// end has the connection end after the replies so far; nothing further is carried
// out.
func (s *Session) end() {
	s.client.Change(func(state *commands.ClientState) { state.Closing = true })
	s.learn()
}

// send passes the replies so far to the connection.
func (s *Session) send(r *run) {
	if len(r.out) > 0 {
		s.wire.Write(r.out)
	}
	s.client.Release()
	r.out = r.out[:0]
	if cap(r.out) > keepOut {
		r.out = nil
	}
}
