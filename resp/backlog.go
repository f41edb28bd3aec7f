package resp

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// backlogFactor gives the limit of the backlog as a multiple of Server.RequestMemory.
	backlogFactor = 2
	// minShared is the size from which a message is not copied for each of its receivers.
	minShared = 16 << 10
)

// backlog is the memory of the pushed messages that wait for all connections together. A push
// cannot wait for room, since that would stop the log. So beyond the limit, the clients that are
// furthest behind are disconnected.
type backlog struct {
	bytes    atomic.Int64
	shedding sync.Mutex

	mu        sync.Mutex    // guards receivers; taken after a connection's out.mu
	receivers map[*byte]int // of each shared message, which counts once
}

// add counts n more bytes of a buffer.
func (b *backlog) add(buf *writeBuffer, n int) {
	if buf.pushed == 0 {
		buf.since = time.Now()
	}
	if buf.pushed += n; !buf.shared || b.addReceiver(buf.b, 1) == 1 {
		b.bytes.Add(int64(n))
	}
}

// remove stops counting a buffer. It may be called twice.
func (b *backlog) remove(buf *writeBuffer) {
	if buf.pushed > 0 && (!buf.shared || b.addReceiver(buf.b, -1) == 0) {
		b.bytes.Add(-int64(buf.pushed))
	}
	buf.pushed = 0
}

func (b *backlog) addReceiver(message []byte, delta int) (receivers int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := &message[0]
	if receivers = b.receivers[key] + delta; receivers == 0 {
		delete(b.receivers, key)
	} else {
		b.receivers[key] = receivers
	}
	return receivers
}

// limitBacklog disconnects clients if the backlog is over its limit. It frees a quarter, so that
// the next push does not have to look at all connections again.
func (s *Server) limitBacklog() {
	b, limit := &s.backlog, backlogFactor*int64(s.RequestMemory())
	if b.bytes.Load() <= limit {
		return
	}
	b.shedding.Lock()
	defer b.shedding.Unlock()
	if b.bytes.Load() <= limit {
		return
	}
	for _, c := range s.furthestBehind() {
		if b.bytes.Load() <= limit-limit/4 {
			return
		}
		s.stat.overruns.Add(1)
		s.Log.Warn("connection closed: unread messages exceed twice request-max-memory, and this client is furthest behind", "client", c.id, "addr", c.RemoteAddr())
		c.Kill()
	}
}

// furthestBehind returns the connections with unsent messages, those with the oldest first.
func (s *Server) furthestBehind() (conns []*Conn) {
	since := map[*Conn]time.Time{}
	for key := range s.conns.Range {
		c := key.(*Conn)
		c.out.mu.Lock()
		for buf := range c.out.buffers {
			if buf.pushed > 0 {
				conns, since[c] = append(conns, c), buf.since
				break
			}
		}
		c.out.mu.Unlock()
	}
	slices.SortFunc(conns, func(x, y *Conn) int { return since[x].Compare(since[y]) })
	return conns
}
