package failover

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	acknowledgeAfter   = time.Second // that a session has been idle
	acknowledgeTimeout = time.Second
)

// acknowledge lets the server drop the last replies of the sessions that have been idle for so
// long. Those that it fails to reach are left for the next call.
func (p *sessions) acknowledge(ctx context.Context, db *redis.Client, idle time.Duration) {
	due := p.unacknowledged(idle)
	if len(due) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, acknowledgeTimeout)
	defer cancel()
	pipe := db.Pipeline()
	for s, seq := range due {
		pipe.Do(ctx, "ONCE", s.name, seq, seq, "PERSIST", s.name)
	}
	if _, err := pipe.Exec(ctx); !replied(err) || SafeToRetry(err) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for s, seq := range due {
		s.acknowledged = max(s.acknowledged, seq)
	}
}

// unacknowledged returns sessions with their last numbers, which stay safe to acknowledge if a
// session is used again meanwhile.
func (p *sessions) unacknowledged(idle time.Duration) map[*session]int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := map[*session]int64{}
	for _, s := range p.idle {
		if s.seq > s.acknowledged && time.Since(s.idleSince) >= idle {
			due[s] = s.seq
		}
	}
	return due
}
