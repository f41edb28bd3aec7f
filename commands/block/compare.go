package block

import (
	"time"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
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
	index, serves, records := uint64(state.Elems[0].Int), parseSlots(state.Elems[1]), state.Elems[3:]
	found := map[uint64]resp.Reply{}
	for i := 0; i < len(records); i += 2 {
		found[uint64(records[i].Int)] = records[i+1]
	}
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	g.outgoing.restarted = g.outgoing.restarted || state.Elems[2].Int > 0
	for _, w := range b.clients {
		outcome, known := found[w.number]
		switch {
		case w.settled || w.leaving:
		case known && outcome.Kind == resp.BulkKind:
			b.serve(w, parseReply(outcome.Str))
		case known:
			g.claim(w, index)
		case serves == nil && w.group != g, serves != nil && !serves.Has(w.slot):
		case w.inQueue:
			b.send(w, rejoinRequest)
		default:
			w.missing = true
		}
	}
}

// readState runs stateOf on a state that is not behind the effects received.
func (g *group) readState() (resp.Reply, error) {
	args := g.b.logArgs(stateOf.Name)
	if engine := g.Engine(); engine != nil {
		return engine.View(0, 0, 0, &stateOf, args), nil
	}
	if _, err := g.ReadIndex(g.b.ctx); err != nil { // the stream has started
		return resp.Reply{}, err
	}
	return g.query(0, args)
}

// stateOf tells what is known of a start of a node: the index, servedSlots, the number
// of records of earlier starts, then number and null or reply for each client.
var stateOf = commands.Spec{
	Name: logcmd.Waiting, Arity: 3, Flags: commands.Read | commands.Internal | commands.SinceV2, Since: "coordd",
	Summary: "Lists the blocked clients of a node.",
	Data: func(tx *store.Tx, args []string) resp.Reply {
		p := places{tx.On(store.Waiting)}
		start, z := parseDecimal(args[2]), p.of(args[1])
		earlier := z.SeekLex(number(start), false)
		all := []resp.Reply{resp.Int(int64(tx.Index())), servedSlots(tx), resp.Int(int64(earlier))}
		z.Range(earlier, z.Len(), func(m string, _ float64) bool {
			if parseNumber(m) != start {
				return false
			}
			outcome := resp.Null
			if wire, ok := p.served(m[16:]); ok {
				outcome = resp.Bulk(wire)
			}
			all = append(all, resp.Int(int64(parseNumber(m[8:]))), outcome)
			return true
		})
		return resp.Array(all...)
	},
}

// Knows tells whether clients of a node have places in a group's queues, as far as
// this node has applied the log. Of a node that was removed, which will never ask
// for them, replies that it was left count too.
func Knows(group *commands.Engine, node string, removed bool) bool {
	args := []string{knows.Name, node}
	if removed {
		args = append(args, "removed")
	}
	return group.View(0, 0, 0, &knows, args).Int != 0
}

var knows = commands.Spec{
	Name: "coordd.knows", Arity: -2, Flags: commands.Read | commands.Internal,
	Data: func(tx *store.Tx, args []string) resp.Reply {
		p, found := places{tx.On(store.Waiting)}, int64(0)
		z := p.of(args[1])
		z.Range(0, z.Len(), func(m string, _ float64) bool {
			if len(args) > 2 || p.waiting(m[16:]) != nil {
				found = 1
			}
			return found == 0
		})
		return resp.Int(found)
	},
}
