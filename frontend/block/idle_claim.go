package block

import (
	"context"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/resp"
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
func (b *Blocker) pollIdleEntries(initial *group, w *enrollment, spec *core.Spec) (stop func()) {
	args := commands.DecodeRequest(w.args).Leased
	if commands.ClaimProbe(spec, args) == nil {
		return nil
	}
	// The goroutine may outlive the buffer that args point into.
	p := &claimPoll{w: w, probe: blockstate.Probe(args)}
	for i, arg := range p.probe {
		p.probe[i] = strings.Clone(arg)
	}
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
	if found.Int != blockstate.ProbeEmpty {
		g.Propose(ctx, [][]byte{core.EncodeCommand(nil, p.w.db, b.self().Retry(p.w.number))})
	}
}
