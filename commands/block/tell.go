package block

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"coordd/commands"
	"coordd/internal/slots"
	"coordd/internal/wait"
	"coordd/resp"
)

// report is what one proposal tells the log.
type report struct {
	cmds    [][]byte
	batches []batch // one for each command
}

// batch lists the requests that one command carries, if any.
type batch struct {
	kind    request
	clients []*local
}

func (r *report) add(cmd []byte, requests batch) {
	r.cmds, r.batches = append(r.cmds, cmd), append(r.batches, requests)
}

// run tells the log what there is to tell, one proposal after another, until the
// Blocker is closed.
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
		if r := g.report(); len(r.cmds) > 0 && !g.tell(r) {
			return
		}
	}
}

// report takes the news. Who leaves stands before all else: nothing may be taken
// for a client of which this node knows that it has gone.
func (g *group) report() (r report) {
	b := g.b
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	n := g.news
	g.news = news{compare: n.compare}
	needed := func(kind request) (clients []*local) {
		for _, w := range n.requests[kind] {
			if w.needs(kind) {
				clients = append(clients, w)
			} else {
				b.finish(w)
			}
		}
		return clients
	}
	addBatch := func(name string, kind request) {
		if clients := needed(kind); clients != nil {
			args := b.words(name)
			for _, w := range clients {
				args = append(args, decimal(w.number))
			}
			r.add(commands.EncodeCommand(nil, 0, args), batch{kind, clients})
		}
	}
	addBatch(unwaitName, unwaitRequest)
	if n.arrived {
		r.add(commands.EncodeCommand(nil, 0, b.words(ForgetName)), batch{})
	}
	addBatch(heardName, heardRequest)
	var claims []uint64
	for _, number := range slices.Sorted(maps.Keys(n.claims)) {
		if w := b.clients[number]; w != nil && !w.leaving {
			claims = append(claims, number, n.claims[number])
		}
	}
	if claims != nil {
		r.add(commands.EncodeCommand(nil, 0, b.words(claimName, claims...)), batch{})
	}
	again := needed(rejoinRequest)
	slices.SortFunc(again, func(a, b *local) int { return cmp.Compare(a.number, b.number) })
	for i, w := range again {
		r.add(b.command(rejoinName, w), batch{rejoinRequest, again[i : i+1]})
	}
	addBatch(lateName, lateRequest)
	return r
}

// proposeAgain is the pause before a proposal that failed is made once more.
const proposeAgain = 100 * time.Millisecond

// tell proposes a report until the log has it, however long that takes; to say
// it twice is the same as once. It is false when the Blocker closes.
func (g *group) tell(r report) bool {
	for {
		replies, err := g.Propose(g.b.ctx, slices.Clone(r.cmds))
		if err == nil {
			for i, requests := range r.batches {
				g.b.hear(requests, parseReply(string(replies[i])))
			}
			return true
		}
		if !wait.Sleep(g.b.ctx, proposeAgain) {
			return false
		}
	}
}

// lateAgain is the pause before the log is asked once more what becomes of a client
// whose time is over.
const lateAgain = 50 * time.Millisecond

// hear takes the reply to a batch. Once a client is leaving, only the reply to
// coordd.unwait can serve it, since that may revert its command.
func (b *Blocker) hear(requests batch, reply resp.Reply) {
	kind := requests.kind
	var serves *slots.Set
	if len(reply.Elems) > len(requests.clients) {
		serves = parseSlots(reply.Elems[len(requests.clients)])
	} else {
		serves = parseSlots(reply)
	}
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	for i, w := range requests.clients {
		switch {
		case commands.IsWrongGroup(reply), serves != nil && !serves.Has(w.slot):
			w.parked[kind] = true
		case kind == heardRequest:
			b.removeClient(w)
		case kind == rejoinRequest, reply.IsError():
		case reply.Elems[i].Kind == undecided.Kind:
			time.AfterFunc(lateAgain, func() { b.timeOut(w) })
		case reply.Elems[i].Kind != resp.BulkKind:
			b.refuse(w)
		case w.needs(kind):
			b.serve(w, parseReply(reply.Elems[i].Str))
		}
		b.finish(w)
	}
}
