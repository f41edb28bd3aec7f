package resp

import (
	"container/list"
	"sync"
	"sync/atomic"
	"time"
)

// A stranger is a client that has shown no password where one is asked for. What it
// can make the server hold and do is bounded here and by the Unauth limits, so that a
// thousand of them are no more than a nuisance.

// strangerPiece is how much of what a stranger sends is looked at and answered at a
// time, in bytes: more than a client says before it logs in. Refusals are up to thirty
// times as long as what they refuse, and all of one piece are held at once.
const strangerPiece = 1 << 10

// strangerAhead is how many bytes are read of a stranger whose commands are still being
// served, or who does not take the answers. One that sends more is not noticed to go
// until they are served.
const strangerAhead = 16 << 10

// piece is how many bytes the guard takes at a time, also of what was read ahead. So a client that has given
// up is noticed by a failed write before the rest of its pipeline runs, which it may send again.
func (c *Conn) piece() int {
	if c.authenticated.Load() {
		return c.readLimit()
	}
	return strangerPiece
}

// maxAhead is how many bytes may be read of a client whose commands are being served.
func (c *Conn) maxAhead() int {
	if !c.authenticated.Load() {
		return strangerAhead
	}
	b, stuck := &c.server.budget, c.outputStuck()
	if b.ahead.Load() < b.aheadLimit(stuck) {
		return c.server.limits.Load().MaxQuery
	}
	if stuck {
		b.scheduleSweep()
	}
	return smallRequest
}

// countStranger ends the connection of a client that goes on and on without logging
// in: each of its commands costs the server more than the client.
func (c *Conn) countStranger(served int) {
	if c.authenticated.Load() {
		c.refused = 0
		return
	}
	if c.refused += served; c.refused >= c.server.limits.Load().UnauthMaxCommands && c.guard.failed == nil {
		c.guard.failed = errUnauthCommands
	}
}

// strangers are the connections that have not logged in, or whose session has ended. When there are as many
// clients as may be, the next one takes the place of the stranger that has been here
// for longest: who knows a password is not kept out by those who do not.
type strangers struct {
	unopened atomic.Int64 // connections without a Session, which tells whether they are strangers

	mu      sync.Mutex // guards all below, and each Conn's place and leaving
	list    list.List  // of *Conn, the oldest first
	leaving int        // connections that had to go and have not ended yet
}

// maxLeaving is how many connections there may be above Limits.MaxClients while those
// that had to go are still ending.
const maxLeaving = 64

// When many come at once, their goroutines get their turns late. A newcomer waits for
// that before he is refused: so long at most, and one look at a time.
const (
	roomWithin = 100 * time.Millisecond
	roomLook   = time.Millisecond
)

func (s *strangers) add(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.place == nil && !c.leaving && !c.dead.Load() { // the dead may have ended
		c.place = s.list.PushBack(c)
	}
}

func (s *strangers) remove(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(c)
}

func (s *strangers) drop(c *Conn) {
	if c.place != nil {
		s.list.Remove(c.place)
		c.place = nil
	}
}

// ended is called when a connection takes no place any more.
func (s *strangers) ended(c *Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(c)
	if c.leaving {
		s.leaving--
	}
}

// makeRoom ends the oldest stranger's connection; false: there is none.
func (s *strangers) makeRoom() bool {
	for deadline := time.Now().Add(roomWithin); ; time.Sleep(roomLook) {
		c, soon := s.oldest()
		if c != nil {
			c.server.Log.Debug("unauthenticated or ending connection closed: maxclients reached", "client", c.id, "addr", c.RemoteAddr())
			c.Kill()
			return true
		}
		if !soon || time.Now().After(deadline) {
			return false
		}
	}
}

// oldest takes the stranger that has to go next; nil: there is none now, but maybe soon.
func (s *strangers) oldest() (c *Conn, soon bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	unopened := s.unopened.Load() > 0 // before the look at the list, where they are put first
	first := s.list.Front()
	switch {
	case s.leaving >= maxLeaving:
		return nil, true
	case first == nil:
		return nil, unopened
	}
	c = first.Value.(*Conn)
	s.drop(c)
	c.leaving = true
	s.leaving++
	return c, false
}
