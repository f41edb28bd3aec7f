package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Handlers applies the log commands of blocked clients. It has no state outside the store.
type Handlers struct{ table func() *commands.Table }

// New returns the handlers for the table that their rows become part of.
func New(table func() *commands.Table) *Handlers { return &Handlers{table} }

// Commands returns the log commands. The engine also needs Wake.
func (h *Handlers) Commands() core.Group {
	const write, read = core.Write, core.Read
	row := func(name string, arity int, flags core.Flags, since int, summary string, data func(*store.Tx, []string) resp.Reply) core.Spec {
		return core.Spec{Name: name, Arity: arity, Flags: flags | core.Internal, SinceFeature: since, Since: "coordd", Summary: summary, Data: data}
	}
	return core.Group{
		Name: "blocking", EndWait: h.endWait, SlotStates: []core.SlotState{h.slotState()}, KeyStates: []core.KeyState{waitersState},
		Specs: []core.Spec{
			row(logcmd.Wait, -5, write, features.V1, "Runs a blocking command, or adds its client to the wait queue.", h.wait),
			row(logcmd.Rejoin, -5, write, features.V1, "Returns a client to the wait queue.", h.rejoin),
			row(logcmd.Claim, -5, write, features.V1, "Confirms that blocked clients are still connected.", h.claim),
			row(logcmd.Late, -4, write, features.V1, "Times out blocked clients that have no result.", h.late),
			row(logcmd.Unwait, -4, write, features.V1, "Removes clients from the wait queue.", h.unwait),
			row(logcmd.Heard, -4, write, features.V1, "Acknowledges the replies to blocked clients.", h.heard),
			row(logcmd.Enter, -4, write, features.V1, "Adds a client to the wait queue of a lock.", h.enterInTurn),
			row(logcmd.Forget, 3, write, features.V1, "Removes a node's clients from the wait queues.", h.forget),
			row(logcmd.Position, -4, write, features.V2, "Resolves the starting position of a blocking XREAD.", h.position),
			row(logcmd.Retry, 4, write, features.V2, "Runs the command of a blocked client again.", h.retry),
			row(logcmd.AfterHold, 3, write, features.V3, "Serves or reverts blocked clients after a hold.", h.afterHold),
			row(logcmd.Untried, 2, read, features.V3, "Tells whether a ONCE request is new.", untried),
			row(logcmd.Probe, -2, read, features.V2, "Reports whether a blocking command would get a result.", h.probe),
			row(logcmd.Waiting, 3, read, features.V2, "Lists the blocked clients of a node.", listClients),
		},
	}
}

// Wake is the engine's commands.Waker.
func (h *Handlers) Wake(tx *store.Tx, touched []store.Touch) {
	s := newServing(h.table(), tx)
	for _, t := range touched {
		if !t.All {
			s.schedule(s.at(t.DB, t.Key)...)
			continue
		}
		for _, key := range s.awaitedKeys(t.DB) {
			s.schedule(s.at(t.DB, key)...)
		}
	}
	s.run()
}

// Fail gives the clients at some places an error reply, because their lease has ended.
func (h *Handlers) Fail(tx *store.Tx, places []string, reply resp.Reply) {
	s := newServing(h.table(), tx)
	slices.Sort(places)
	s.revoke(places)
	for _, place := range places {
		if w := s.waiting(place); w != nil {
			s.serve(w, reply)
		}
	}
	s.run()
}
