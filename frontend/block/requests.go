package block

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/internal/wait"
	"coordd/resp"
)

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
func (w *enrollment) needs(r request) bool {
	return r == heardRequest || !w.settled && w.leaving == (r == unwaitRequest)
}

func (w *enrollment) isParked() bool { return w.parked != [requestKinds]bool{} }

// outgoing is what a group's next proposal carries.
type outgoing struct {
	restarted bool              // earlier starts of this node may have records
	compare   bool              // records may have changed without an effect
	claims    map[uint64]uint64 // by client number, the entry in which it was asked last
	requests  [requestKinds][]*enrollment
}

// Acknowledgements can wait: they only free memory.
const (
	heardAtOnce = 256
	heardAfter  = time.Second
)

// send queues a request for the group that owns the client's slot. clientsMu is held.
func (b *Blocker) send(w *enrollment, r request) {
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
	queued := &w.group.outgoing.requests[r]
	*queued = append(*queued, w)
	if r != heardRequest || len(*queued) == heardAtOnce || b.closing {
		w.group.wake.Notify()
	}
}

// finish ends a pending request. clientsMu is held.
func (b *Blocker) finish(w *enrollment) {
	w.pending--
	if w.pending > 0 || !w.isParked() {
		return
	}
	b.parked = append(b.parked, w)
	if len(b.parked) == 1 {
		time.AfterFunc(rerouteAfter, b.reroute)
	}
}

// claim requests coordd.claim; clientsMu is held. A claim goes to the group that asked,
// whatever the slot map says. If the record has moved on, the next group asks again.
func (g *group) claim(w *enrollment, index uint64) {
	if g.outgoing.claims == nil {
		g.outgoing.claims = map[uint64]uint64{}
	}
	g.outgoing.claims[w.number] = max(g.outgoing.claims[w.number], index)
	g.wake.Notify()
}

// report is the requests of one proposal.
type report struct {
	cmds    [][]byte
	batches []batch // one for each command
}

// batch lists the requests that one command carries, if any.
type batch struct {
	kind    request
	clients []*enrollment
}

func (r *report) add(cmd []byte, requests batch) {
	r.cmds, r.batches = append(r.cmds, cmd), append(r.batches, requests)
}

// run proposes the group's requests until the Blocker is closed. However many clients there are, one
// proposal is under way.
func (g *group) run() {
	flush := time.NewTimer(heardAfter)
	defer flush.Stop()
	for {
		select {
		case <-g.wake:
		case <-flush.C:
			flush.Reset(wait.UntilTick(heardAfter))
		case <-g.b.ctx.Done():
			return
		}
		g.currentReplica()
		if g.takeCompare() {
			g.compare()
		}
		if r := g.takeProposal(); len(r.cmds) > 0 && !g.commit(r) {
			return
		}
	}
}

// takeProposal empties outgoing. coordd.unwait comes first, so that nothing is popped for a client that is
// known to have disconnected.
func (g *group) takeProposal() (r report) {
	b := g.b
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	n := g.outgoing
	g.outgoing = outgoing{compare: n.compare}
	needed := func(kind request) (clients []*enrollment) {
		for _, w := range n.requests[kind] {
			if w.needs(kind) {
				clients = append(clients, w)
			} else {
				b.finish(w)
			}
		}
		return clients
	}
	addBatch := func(encode func(clients ...uint64) []string, kind request) {
		if clients := needed(kind); clients != nil {
			numbers := make([]uint64, len(clients))
			for i, w := range clients {
				numbers[i] = w.number
			}
			r.add(core.EncodeCommand(nil, 0, encode(numbers...)), batch{kind, clients})
		}
	}
	self := b.self()
	addBatch(self.Unwait, unwaitRequest)
	if n.restarted {
		r.add(core.EncodeCommand(nil, 0, self.Forget()), batch{})
	}
	addBatch(self.Heard, heardRequest)
	var claims []blockstate.Claim
	for _, number := range slices.Sorted(maps.Keys(n.claims)) {
		if w := b.clients[number]; w != nil && !w.leaving {
			claims = append(claims, blockstate.Claim{Client: number, Index: n.claims[number]})
		}
	}
	if claims != nil {
		r.add(core.EncodeCommand(nil, 0, self.Claim(claims)), batch{})
	}
	again := needed(rejoinRequest)
	slices.SortFunc(again, func(a, b *enrollment) int { return cmp.Compare(a.number, b.number) })
	for i, w := range again {
		r.add(core.EncodeCommand(nil, w.db, self.Rejoin(w.number, w.args)), batch{rejoinRequest, again[i : i+1]})
	}
	addBatch(self.Late, lateRequest)
	return r
}

// retryDelay is the pause before a proposal that failed is made once more.
const retryDelay = 100 * time.Millisecond

// commit repeats a proposal until it succeeds, through any leader change or outage: all requests are
// idempotent. It reports false when the Blocker closes.
func (g *group) commit(r report) bool {
	for {
		replies, err := g.Propose(g.b.ctx, slices.Clone(r.cmds))
		if err == nil {
			for i, requests := range r.batches {
				g.b.acceptReply(requests, parseReply(replies[i]))
			}
			return true
		}
		if !wait.Sleep(g.b.ctx, retryDelay) {
			return false
		}
	}
}

// lateRetryDelay is the pause before coordd.late is repeated for a client that is undecided.
const lateRetryDelay = 50 * time.Millisecond

// acceptReply takes the reply to a batch. Once a client is leaving, only the reply to
// coordd.unwait can serve it, since that may revert its command.
func (b *Blocker) acceptReply(requests batch, reply resp.Reply) {
	kind := requests.kind
	answer := blockstate.ParseAnswer(reply, len(requests.clients))
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	for i, w := range requests.clients {
		switch {
		case !answer.Covers(w.slot):
			w.parked[kind] = true // the slot has moved
		case kind == heardRequest:
			b.removeClient(w)
		case kind == rejoinRequest, reply.IsError():
		case answer.Results[i].Undecided:
			time.AfterFunc(lateRetryDelay, func() { b.timeOut(w) })
		case !answer.Results[i].HasReply:
			b.settleEmpty(w)
		case w.needs(kind):
			b.serve(w, answer.Results[i].Reply)
		}
		b.finish(w)
	}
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

// parseReply reads a reply of a log.
func parseReply(wire []byte) resp.Reply {
	reply, _, err := resp.Parse(wire)
	if err != nil {
		panic("block: a reply of the log does not parse: " + err.Error())
	}
	return reply
}
