package failover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/wait"
)

// target is a node that MOVED has named, or that takes the overflow of a full one. It is probed while
// commands wait for it, and they start over at the client's own node if it fails.
type target struct {
	monitor *Monitor
	addr    string
	pool    *redis.Client
	byMode  pools
	waiting atomic.Int32

	failedAt atomic.Pointer[time.Time] // when a dial or probe last did

	mu   sync.Mutex // guards node
	node *node
}

func newTarget(m *Monitor, addr string, opt redis.Options) *target {
	t := &target{monitor: m, addr: addr}
	dial := func(ctx context.Context) (net.Conn, error) { return t.current().connect(ctx, m.cfg, addr) }
	t.pool = newPool(opt, dial)
	t.byMode = newPools(opt, dial)
	go t.watch()
	return t
}

// send is the target's redis.ProcessHook.
func (t *target) send(ctx context.Context, cmd redis.Cmder) error {
	t.waiting.Add(1)
	defer t.waiting.Add(-1)
	return t.byMode.choose(ctx, t.pool.Process)(ctx, cmd)
}

// sendTogether sends a pipeline on the connections for releases.
func (t *target) sendTogether(ctx context.Context, cmds []redis.Cmder) error {
	t.waiting.Add(1)
	defer t.waiting.Add(-1)
	return processTogether(ctx, t.byMode[Urgent], cmds)
}

func (t *target) current() *node {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.node == nil || t.node.ctx.Err() != nil {
		t.node = &node{addr: t.addr}
		t.node.ctx, t.node.leave = context.WithCancelCause(t.monitor.current().ctx)
	}
	return t.node
}

// watch ends with the Monitor. Its timeout grows until it fits a distant node.
func (t *target) watch() {
	p, timeout := &probe{cfg: t.monitor.cfg, addr: t.addr}, 2*minProbeTimeout
	probed := &node{addr: t.addr, ctx: t.monitor.ctx} // its connections recognize a full node
	p.cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		return probed.connect(ctx, t.monitor.cfg, addr)
	}
	defer p.close()
	defer t.pool.Close()
	defer t.byMode.close()
	wait.Every(t.monitor.ctx, probeInterval, func() {
		if t.waiting.Load() == 0 {
			return
		}
		ctx, cancel := context.WithTimeout(t.monitor.ctx, timeout)
		defer cancel()
		began := time.Now()
		if err := p.serves(ctx); err != nil && !errors.Is(err, errFull) {
			t.failedAt.Store(new(time.Now()))
			t.current().leave(fmt.Errorf("%w: %v", errLeft, p.explain(ctx, err)))
		}
		timeout = min(max(time.Since(began)*3/2, 2*minProbeTimeout), maxProbeTimeout)
	})
}
