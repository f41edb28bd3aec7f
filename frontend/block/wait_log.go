package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
)

// maxRenewalBytes limits a command that overtakes other writes because it may renew a lock.
const maxRenewalBytes = 16 << 10

// logWait is a wait in the replicated queues of one group. The client's record there survives a leader
// change, and moves with the slot of its first key. So neither wakes the client, unless a move separates its keys.
type logWait struct {
	*client
	group       *group // where it has enrolled
	enrollment  *enrollment
	stopPolling func() // may be nil
}

// start proposes coordd.wait, which runs the command or queues the client.
func (w *logWait) start() Outcome {
	b := w.b
	ctx, cancel := context.WithTimeout(context.Background(), b.node.RequestTimeout)
	defer cancel()
	w.enrollment = b.addClient(w.group, w.DB, w.Args)
	future := w.group.Submit(ctx, [][]byte{core.EncodeCommand(nil, w.DB, b.self().Wait(w.enrollment.number, w.Args))}, submit.Options{Renewal: w.mayRenew()})
	w.Queued()
	replies, err := future.Wait()
	if err != nil {
		return b.enrollmentFailed(w.enrollment, err)
	}
	o := b.enrollmentAnswered(w.enrollment, parseReply(replies[0]))
	if o.State == Empty {
		w.Args = w.enrollment.args
		w.stopPolling = b.pollIdleEntries(w.group, w.enrollment, w.Spec)
	}
	return o
}

func (w *logWait) mayRenew() bool {
	size := 0
	for _, arg := range w.Args {
		size += len(arg)
	}
	return commands.ClassOf(w.Spec) == core.RenewalBatch && size <= maxRenewalBytes
}

// rejoin queues a client that is blocked already. Unlike start, it outlasts outages.
func (c *client) rejoin(g *group, args []string) *logWait {
	e := c.b.enrollAgain(g, c.DB, args)
	return &logWait{client: c, group: g, enrollment: e, stopPolling: c.b.pollIdleEntries(g, e, c.Spec)}
}

func (w *logWait) changed() <-chan struct{} { return w.enrollment.done }

// check has the log remove a client whose wait has ended. Until then it counts as blocked.
func (w *logWait) check() Outcome {
	b, s := w.b, w.sleeper
	if s.ended == notEnded {
		return w.result()
	}
	if w.keepsEscrow() {
		b.timeOut(w.enrollment)
		why := s.await(w.changed(), time.After(b.node.RequestTimeout))
		if why == notEnded {
			return w.result()
		}
		s.end(why)
	}
	b.leave(w.enrollment)
	ctx, cancel := context.WithTimeout(b.ctx, b.node.RequestTimeout) // this node may be partitioned
	defer cancel()
	select {
	case <-w.changed():
	case <-b.closed:
	case <-ctx.Done():
	}
	switch o := w.result(); {
	case s.ended == left:
		return failedWith(errLeft)
	case s.ended == timedOut && (o.State == Empty || o.State == Moved):
		if b.node.IsMember != nil && !b.node.IsMember(ctx) { // the log drops the replies of a removed node
			return failedWith(errLeft)
		}
		return failedWith(b.node.Unavailable) // the log has not confirmed that there was nothing
	default:
		return o
	}
}

// keepsEscrow reports whether the client still gets what was popped for it before its wait ended.
func (w *logWait) keepsEscrow() bool {
	why := w.sleeper.ended
	return why == timedOut || why == unblocked || why == unblockedWithError
}

// result returns what the log has decided.
func (w *logWait) result() Outcome {
	switch e := w.enrollment; {
	case !wait.IsClosed(e.done):
		return failedWith(errLeft)
	case e.outcome.State == Empty && w.sleeper.ended == notEnded: // it is still blocked, but has no record
		return Outcome{State: Moved}
	default:
		return e.outcome
	}
}

func (w *logWait) stop() {
	if w.stopPolling != nil {
		w.stopPolling()
	}
}

// enrollment is what this node knows of a client's record in the log. It outlives the wait, until the
// record is deleted.
type enrollment struct {
	number uint64
	db     int
	slot   uint16 // see blockstate.HomeSlot

	// Guarded by the Blocker's clientsMu.
	args    []string
	inQueue bool // the log has answered that it is enrolled
	missing bool // a comparison has not found its record before that
	leaving bool // it no longer waits, but may still have a record

	// Groups share no order, so group changes only while no request is pending.
	// Otherwise an enrollment could apply after the client has left.
	group   *group
	pending int
	parked  [requestKinds]bool // requests that wait for the slot's new owner

	settled bool // outcome is final
	outcome Outcome
	done    chan struct{} // closed then
}

// self encodes the log commands about this node's clients.
func (b *Blocker) self() blockstate.Node {
	return blockstate.Node{Origin: b.node.ID, Start: b.node.Start}
}

func (b *Blocker) nextID() blockstate.ID { return b.self().Client(b.last.Add(1)) }

// addClient keeps the bytes of args. The client starts with one pending request.
func (b *Blocker) addClient(g *group, db int, args []string) *enrollment {
	w := &enrollment{
		number: b.nextID().Number, db: db, slot: blockstate.HomeSlot(b.table(), args), args: slices.Clone(args),
		group: g, pending: 1, done: make(chan struct{}),
	}
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.clients[w.number] = w
	return w
}

// enrollmentAnswered takes the reply to coordd.wait. It returns Empty if the client is queued.
func (b *Blocker) enrollmentAnswered(w *enrollment, reply resp.Reply) Outcome {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	defer b.finish(w)
	queued, resolved := blockstate.ParseWait(reply)
	if !queued {
		b.settleEmpty(w)
		return outcomeOf(reply)
	}
	if resolved != nil {
		w.args = resolved
	}
	w.inQueue = true
	if w.missing {
		b.send(w, rejoinRequest)
	}
	return Outcome{State: Empty}
}

// enrollmentFailed follows a coordd.wait that has no reply, but may have been applied or may yet be.
func (b *Blocker) enrollmentFailed(w *enrollment, err error) Outcome {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	defer b.finish(w)
	if w.outcome.State != Empty {
		return w.outcome
	}
	b.startLeaving(w)
	return failedWith(err)
}

func (b *Blocker) enrollAgain(g *group, db int, args []string) *enrollment {
	w := b.addClient(g, db, args)
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	w.inQueue = true
	b.send(w, rejoinRequest)
	b.finish(w)
	return w
}

// leave requests coordd.unwait. The enrollment is settled by its reply.
func (b *Blocker) leave(w *enrollment) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.startLeaving(w)
}

// timeOut requests coordd.late. The enrollment is settled once it is served, or nothing is left for it.
func (b *Blocker) timeOut(w *enrollment) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.send(w, lateRequest)
}

// claimConnected takes the effect Ready, which says that results are in escrow.
func (g *group) claimConnected(ids []blockstate.ID, index uint64) {
	g.b.clientsMu.Lock()
	defer g.b.clientsMu.Unlock()
	for _, id := range ids {
		if w := g.b.stillWaiting(id); w != nil {
			g.claim(w, index)
		}
	}
}

// deliver takes the effect Served, unless coordd.unwait is about to revert the command.
func (b *Blocker) deliver(s blockstate.Served) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	if w := b.stillWaiting(s.ID); w != nil {
		b.serve(w, s.Reply())
	}
}

// The methods below are called with clientsMu held.

// stillWaiting returns nil for a client that has stopped waiting, or is of another process.
func (b *Blocker) stillWaiting(id blockstate.ID) *enrollment {
	if id.Origin != b.node.ID || id.Start != b.node.Start {
		return nil
	}
	if w := b.clients[id.Number]; w != nil && !w.settled && !w.leaving {
		return w
	}
	return nil
}

func (b *Blocker) startLeaving(w *enrollment) {
	if !w.leaving {
		w.leaving = true
		b.send(w, unwaitRequest)
	}
}

// serve hands a client its reply, and acknowledges that.
func (b *Blocker) serve(w *enrollment, reply resp.Reply) {
	if !w.settled {
		w.settled, w.outcome = true, outcomeOf(reply)
		close(w.done)
		b.send(w, heardRequest)
	}
}

// settleEmpty is for a client that has no result and no record.
func (b *Blocker) settleEmpty(w *enrollment) {
	if !w.settled {
		w.settled = true
		close(w.done)
		b.removeClient(w)
	}
}

// removeClient is for a client that has no record any more.
func (b *Blocker) removeClient(w *enrollment) {
	delete(b.clients, w.number)
	if b.closing && len(b.clients) == 0 {
		b.cancel()
	}
}
