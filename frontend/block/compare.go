package block

import (
	"time"

	blockstate "coordd/commands/state/block"
	"coordd/resp"
)

func (g *group) requestCompare() {
	g.b.clientsMu.Lock()
	defer g.b.clientsMu.Unlock()
	g.outgoing.compare = true
	g.wake.Notify()
}

func (g *group) takeCompare() bool {
	g.b.clientsMu.Lock()
	defer g.b.clientsMu.Unlock()
	asked := g.outgoing.compare
	g.outgoing.compare = false
	return asked
}

// compare reconciles this node's clients with the group's records, after a gap in the
// effects, a move, or coordd.forget.
func (g *group) compare() {
	b := g.b
	state, err := g.readState()
	if err != nil || state.IsError() {
		time.AfterFunc(retryDelay, g.requestCompare)
		return
	}
	records := blockstate.ParseRecords(state)
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	g.outgoing.restarted = g.outgoing.restarted || records.EarlierStarts
	for _, w := range b.clients {
		result, known := records.Clients[w.number]
		switch {
		case w.settled || w.leaving:
		case result.HasReply:
			b.serve(w, result.Reply)
		case known:
			g.claim(w, records.Index)
		case records.Serves == nil && w.group != g, records.Serves != nil && !records.Serves.Has(w.slot):
		case w.inQueue:
			b.send(w, rejoinRequest)
		default:
			w.missing = true
		}
	}
}

// readState lists this node's records in a state that is not behind the effects received.
func (g *group) readState() (resp.Reply, error) {
	args := g.b.self().Records()
	if engine := g.Engine(); engine != nil {
		return engine.View(0, 0, 0, g.b.table().Lookup(args[0]), args), nil
	}
	if _, err := g.ReadIndex(g.b.ctx); err != nil { // the stream has started
		return resp.Reply{}, err
	}
	return g.query(0, args)
}
