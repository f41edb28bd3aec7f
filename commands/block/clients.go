package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/internal/submit"
	"coordd/resp"
)

// local is a client of this node that has a record in some group, or is about to.
type local struct {
	number uint64
	db     int
	slot   uint16 // see homeSlot

	// Guarded by the Blocker's clientsMu.
	args    []string
	inQueue bool // the log has answered that it is enrolled
	doubt   bool // something came meanwhile that may have undone that
	leaving bool // it waits no more; the log has yet to hear it

	// Groups share no order, so group changes only while no request is pending.
	// Otherwise an enrollment could apply after the client has left.
	group   *group
	pending int
	parked  [requestKinds]bool // requests that wait for the slot's new owner

	done    chan struct{} // closed when it is over; then the rest is fixed
	settled bool
	served  bool // reply is what the log has for it
	heard   bool // or the log has said that it has nothing
	reply   resp.Reply
}

// request is a command about a client that only the group serving its slot can answer.
type request int

const (
	unwaitRequest request = iota
	heardRequest
	rejoinRequest
	lateRequest
	requestKinds
)

// needs reports whether a request still has a purpose.
func (w *local) needs(r request) bool {
	return r == heardRequest || !w.settled && w.leaving == (r == unwaitRequest)
}

func (w *local) isParked() bool { return w.parked != [requestKinds]bool{} }

func (b *Blocker) nextID() waiterID { return waiterID{b.node.ID, b.node.Start, b.last.Add(1)} }

// addClient keeps the bytes of args. The client starts with one pending request.
func (b *Blocker) addClient(g *group, db int, args []string) *local {
	w := &local{
		number: b.nextID().number, db: db, slot: homeSlot(b.table(), args), args: slices.Clone(args),
		group: g, pending: 1, done: make(chan struct{}),
	}
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.clients[w.number] = w
	return w
}

// enroll makes the first attempt. If that yields nothing, it returns the waiting client.
func (b *Blocker) enroll(ctx context.Context, g *group, db int, args []string, options submit.Options, queued func()) (*local, resp.Reply, error) {
	w := b.addClient(g, db, args)
	var reply resp.Reply
	future := g.log.Submit(ctx, [][]byte{b.command(waitName, w)}, options)
	queued()
	replies, err := future.Wait()
	if err == nil {
		reply = parseReply(string(replies[0]))
	}
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	defer b.finish(w)
	switch {
	case err != nil && w.served:
		return nil, w.reply, nil
	case err != nil:
		b.startLeaving(w) // it may have been enrolled, or may yet be
		return nil, reply, err
	case reply.Kind != enrolled.Kind:
		b.refuse(w)
		return nil, reply, nil
	case len(reply.Elems) > 0:
		w.args = parseRecord(reply.Elems[0].Str)
	}
	w.inQueue = true
	if w.doubt {
		b.send(w, rejoinRequest)
	}
	return w, resp.Reply{}, nil
}

// enrollAgain queues a client that is already blocked. Unlike enroll, it outlasts outages.
func (b *Blocker) enrollAgain(g *group, db int, args []string) *local {
	w := b.addClient(g, db, args)
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	w.inQueue = true
	b.send(w, rejoinRequest)
	b.finish(w)
	return w
}

// command wraps a client's own command in a log command.
func (b *Blocker) command(name string, w *local) []byte {
	return commands.EncodeCommand(nil, w.db, append(b.words(name, w.number), w.args...))
}

// words begin a command of the log.
func (b *Blocker) words(name string, numbers ...uint64) []string {
	args := []string{name, b.node.ID, decimal(b.node.Start)}
	for _, n := range numbers {
		args = append(args, decimal(n))
	}
	return args
}

// leave has the log told that a client waits no more. done is closed once it has
// heard.
func (b *Blocker) leave(w *local) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.startLeaving(w)
}

// timeOut has the log told that a client's time is over. done is closed once there is
// nothing for it, or it was served.
func (b *Blocker) timeOut(w *local) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	b.send(w, lateRequest)
}

// outcome tells whether a client has its reply, and if not, whether the log has said
// that there is none for it.
func (b *Blocker) outcome(w *local) (served, heard bool) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	return w.served, w.heard
}

// rerouteAfter is the pause before parked requests are sent again, if no new slot map
// arrives first.
const rerouteAfter = 50 * time.Millisecond

// reroute sends the parked requests again.
func (b *Blocker) reroute() {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	for _, w := range b.parked {
		requests := w.parked
		clear(w.parked[:])
		for r, parked := range requests {
			if parked {
				b.send(w, request(r))
			}
		}
	}
	b.parked = nil
}

// The methods below are called with clientsMu held.

func (b *Blocker) startLeaving(w *local) {
	if !w.leaving {
		w.leaving = true
		b.send(w, unwaitRequest)
	}
}

// send queues a request for the group that owns the client's slot.
func (b *Blocker) send(w *local, r request) {
	if !w.needs(r) {
		return
	}
	if w.isParked() {
		w.parked[r] = true
		return
	}
	if w.pending == 0 {
		w.group = b.owner(w.slot, w.group)
	}
	w.pending++
	queued := &w.group.news.requests[r]
	*queued = append(*queued, w)
	if r != heardRequest || len(*queued) == heardAtOnce || b.closing {
		w.group.poke()
	}
}

// finish ends a pending request.
func (b *Blocker) finish(w *local) {
	if w.pending--; w.pending > 0 || !w.isParked() {
		return
	}
	if b.parked = append(b.parked, w); len(b.parked) == 1 {
		time.AfterFunc(rerouteAfter, b.reroute)
	}
}

// serve hands a client its reply, and acknowledges that.
func (b *Blocker) serve(w *local, reply resp.Reply) {
	if !w.settled {
		w.settled, w.served, w.reply = true, true, reply
		close(w.done)
		b.send(w, heardRequest)
	}
}

// refuse is for a client of which the log has said that there is nothing for it.
func (b *Blocker) refuse(w *local) {
	if !w.settled {
		w.settled, w.heard = true, true
		close(w.done)
		b.removeClient(w)
	}
}

// removeClient is for a client that has no record any more.
func (b *Blocker) removeClient(w *local) {
	if delete(b.clients, w.number); b.closing && len(b.clients) == 0 {
		b.cancel()
	}
}
