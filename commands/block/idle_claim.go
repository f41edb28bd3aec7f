package block

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// XREADGROUP with CLAIM also waits for pending entries to become idle or be released by
// XNACK. Neither touches a key, so the client's node polls its own copy of the streams
// and proposes coordd.retry when there is something to claim.
const (
	claimPollInterval = 50 * time.Millisecond
	// claimClockAge is how long log time is extrapolated before the leader is asked again.
	claimClockAge = time.Second
)

// pollIdleEntries runs until stop is closed, which ends the client's wait.
func (b *Blocker) pollIdleEntries(g *group, w *local, claimable func(*store.Tx) bool, stop <-chan struct{}) {
	probe := &commands.Spec{Name: retryName, Flags: commands.Read | commands.Internal, Data: func(tx *store.Tx, _ []string) resp.Reply {
		return resp.Bool(claimable(tx))
	}}
	var logTime int64
	var readAt time.Time
	poll := func() {
		ctx, cancel := context.WithTimeout(g.ctx, b.node.RequestTimeout)
		defer cancel()
		if time.Since(readAt) > claimClockAge {
			now, err := g.Log.Read(ctx)
			if err != nil {
				return
			}
			logTime, readAt = now, time.Now()
		}
		if g.Engine.View(logTime+time.Since(readAt).Milliseconds(), 0, w.db, probe, []string{retryName}).Int != 0 {
			// After an error, the next poll finds the entry again.
			g.Log.Propose(ctx, [][]byte{commands.EncodeCommand(nil, w.db, g.words(retryName, w.number))})
		}
	}
	ticker := time.NewTicker(claimPollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
			poll()
		}
	}
}

// retry runs a waiter's command again, unless it already has a result.
func (b *Blocker) retry(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	if w := s.waiting(s.find(idOf(args, args[3]))); w != nil && s.escrows.get(w.place) == nil {
		s.runWaiter(w)
		s.run()
	}
	return resp.OK
}
