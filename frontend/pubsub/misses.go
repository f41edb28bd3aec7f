package pubsub

import (
	"context"
	"strings"
	"sync"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
)

// A read leaves nothing in the log, so the keys that it misses are proposed afterwards, in one batch at
// a time for each group. No reader waits for that. An event is lost if too many are waiting, or if no
// leader is found in time.

const missBytes = 1 << 20 // bounds the keys that wait for one group

// misses are the missed keys of one group that have yet to be proposed.
type misses struct {
	mu      sync.Mutex // guards all below
	keys    pubsubstate.Misses
	bytes   int
	running bool // a goroutine is proposing them
}

// Missed takes the misses of a read of a group (commands.Engine.OnMiss).
func (h *Hub) Missed(group int, effects []any) {
	p := h.place.Load()
	if p == nil {
		return
	}
	part := p.part(group)
	m := &part.misses
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, effect := range effects {
		e, ok := effect.(core.Event)
		if !ok || m.bytes+len(e.Key)+itemBytes > missBytes {
			continue
		}
		m.keys = append(m.keys, pubsubstate.Miss{DB: e.DB, Key: strings.Clone(e.Key)})
		m.bytes += len(e.Key) + itemBytes
	}
	if len(m.keys) > 0 && !m.running {
		m.running = true
		go part.proposeMisses() // ends when none is left, or with Close
	}
}

// proposeMisses proposes batches until none is left.
func (p *part) proposeMisses() {
	for {
		p.misses.mu.Lock()
		keys := p.misses.keys
		p.misses.keys, p.misses.bytes = nil, 0
		p.misses.running = len(keys) > 0 && p.ctx.Err() == nil
		running := p.misses.running
		p.misses.mu.Unlock()
		if !running {
			return
		}
		ctx, cancel := context.WithTimeout(p.ctx, p.hub.cfg.RequestTimeout)
		if log, err := p.place.awaitLog(ctx, p.group); err == nil {
			_, _ = log.Propose(ctx, [][]byte{core.EncodeCommand(nil, 0, keys.Command())})
		}
		cancel()
	}
}
