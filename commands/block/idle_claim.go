package block

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// XREADGROUP with CLAIM also waits for pending entries to become idle or be released by
// XNACK. Neither touches a key, so the client's node polls the streams
// and proposes coordd.retry when there is something to claim.
const (
	claimPollInterval = 50 * time.Millisecond
	// claimClockAge is how long log time is extrapolated before the leader is asked again.
	claimClockAge = time.Second
)

// pollIdleEntries polls for a client that enrolled in initial, if its command has CLAIM,
// until stop is called. Otherwise it returns nil.
func (b *Blocker) pollIdleEntries(initial *group, w *enrollment, spec *commands.Spec) (stop func()) {
	args := commands.DecodeRequest(w.args).Leased
	if commands.ClaimProbe(spec, args) == nil {
		return nil
	}
	// The goroutine may outlive the buffer that args point into.
	p := &claimPoll{w: w, probe: parseRecord(encodeRecord(probeCommand(args)))}
	ctx, stop := context.WithCancel(b.ctx)
	go wait.Every(ctx, claimPollInterval, func() { p.poll(b.owner(w.slot, initial)) })
	return stop
}

// claimPoll is the polling state of one client.
type claimPoll struct {
	w       *enrollment
	probe   []string
	logTime int64
	readAt  time.Time
}

// poll ignores errors, since the next one finds the entry again.
func (p *claimPoll) poll(g *group) {
	b := g.b
	ctx, cancel := context.WithTimeout(b.ctx, b.node.RequestTimeout)
	defer cancel()
	var found resp.Reply
	if engine := g.Engine(); engine == nil {
		found, _ = g.query(p.w.db, p.probe)
	} else {
		if time.Since(p.readAt) > claimClockAge {
			now, err := g.Read(ctx)
			if err != nil {
				return
			}
			p.logTime, p.readAt = now, time.Now()
		}
		found = engine.View(p.logTime+time.Since(p.readAt).Milliseconds(), 0, p.w.db, b.table().Lookup(logcmd.Probe), p.probe)
	}
	if found.Int != 0 {
		g.Propose(ctx, [][]byte{commands.EncodeCommand(nil, p.w.db, b.logArgs(logcmd.Retry, p.w.number))})
	}
}

// canClaim reports whether a command has CLAIM and would claim an entry.
func canClaim(table *commands.Table, tx *store.Tx, args []string) bool {
	args = commands.DecodeRequest(args).Leased
	claimable := commands.ClaimProbe(table.Lookup(args[0]), args)
	return claimable != nil && claimable(tx)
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
