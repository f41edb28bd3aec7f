package session

import (
	"context"
	"slices"
	"sync"
	"time"

	"coordd/commands"
)

// A follower may relay the reply to a write before it applies the entry. Whatever reads
// this node's state outside the read path must catch up first.

// catchUpTimeout is short because INFO and PING must work without a leader.
const catchUpTimeout = 250 * time.Millisecond

// catchUpFor prepares for a local command that reveals what has been applied: statistics
// cover earlier writes, tracking starts after them, and PONG follows their pushes.
func (s *Session) catchUpFor(spec *commands.Spec) {
	switch {
	case spec.Name == "info", spec.Name == "config|resetstat", spec.Name == "client|tracking":
		s.h.catchUp()
	case spec.Name == "ping" && s.state.Told():
		s.h.catchUp()
		if s.cfg.Delivered != nil {
			s.cfg.Delivered()
		}
	}
}

// catchUp waits for this node to apply the writes that it has acknowledged. After a
// timeout it does not wait for the same writes again.
func (h *Handler) catchUp() {
	acknowledged := h.acknowledged.Load()
	if h.caughtUp.Load() >= acknowledged {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), catchUpTimeout)
	defer cancel()
	var groups sync.WaitGroup
	l := h.currentLayout()
	for g := range l.Groups {
		if l.active.Has(g) {
			groups.Go(func() { _, _ = h.cfg.Cluster.Group(g).ReadIndex(ctx) }) // a stale reply is better than none
		}
	}
	groups.Wait()
	h.caughtUp.Store(acknowledged) // a lost update only costs another wait
}

// monitorsScripts reports whether applying calls may produce lines for MONITOR, which must
// precede those of the connection's next request.
func (s *Session) monitorsScripts(calls []call) bool {
	return s.cfg.Observer != nil && s.cfg.Observer.Monitor() != nil && slices.ContainsFunc(calls, s.runsOthers)
}
