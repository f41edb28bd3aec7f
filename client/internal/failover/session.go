package failover

import (
	"crypto/rand"
	"sync"
	"time"
)

// session numbers the writes of one call at a time, so each call acknowledges the one before it.
type session struct {
	name string
	seq  int64

	// Guarded by sessions.mu.
	idleSince    time.Time
	acknowledged int64 // without a later call
}

// number gives each write its ONCE arguments.
func (s *session) number(requests []*request) {
	var name, acked any = s.name, s.seq // allocated once
	for _, r := range requests {
		if r.kind != repeatable && !streams(r.last()) {
			s.seq++
			r.once = []any{"ONCE", name, s.seq, acked}
		}
	}
}

// sessions holds the idle sessions. The server keeps each one for minutes, so they are reused.
type sessions struct {
	mu   sync.Mutex // guards idle
	idle []*session
}

func (p *sessions) take() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return &session{name: rand.Text()}
	}
	s := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return s
}

func (p *sessions) put(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.idleSince = time.Now()
	p.idle = append(p.idle, s)
}
