package network

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	pieceBytes  = 32 << 10
	piecesOnWay = 64 // of one stream; more waits at the sender

	strangerFor = 100 * time.Millisecond // until who is not known is sent away, lest it come back at once
)

// A stream is one direction of a connection between two nodes.
type stream struct {
	network  *Network
	from, to int
	answers  bool    // from is who was dialled
	back     *stream // the other direction
	in, out  net.Conn
	onWay    chan piece
	over     chan struct{} // closed by hangUp
	end      *sync.Once    // shared by both directions

	number int         // of the connection, in the order in which they were made
	strays int         // the newest number when it broke for who sends, 0 if it did not
	vain   atomic.Bool // it broke for who is sent to: what arrives, nobody hears
}

// A piece is some bytes and when they arrive at the earliest.
type piece struct {
	bytes []byte
	due   time.Time
}

// carry connects who has dialled with a node, until either hangs up.
func (n *Network) carry(conn net.Conn, to int, server string) {
	from, known := n.dialler(conn)
	if !known {
		time.Sleep(strangerFor)
		conn.Close()
		return
	}
	upstream, err := net.Dial("tcp", server)
	if err != nil {
		conn.Close()
		return
	}
	over, end := make(chan struct{}), &sync.Once{}
	there := &stream{from: from, to: to, in: conn, out: upstream}
	back := &stream{from: to, to: from, in: upstream, out: conn, answers: true, back: there}
	there.back = back
	var both sync.WaitGroup
	for _, s := range []*stream{there, back} {
		s.network, s.over, s.end, s.onWay = n, over, end, make(chan piece, piecesOnWay)
	}
	n.enter(there, back)
	defer n.leave(there, back)
	for _, s := range []*stream{there, back} {
		both.Go(s.read)  // ends with the connection
		both.Go(s.write) // ends with the connection
	}
	both.Wait()
}

// dialler tells who has dialled, of one connection at a time. It takes a while to find out,
// on a busy machine longer than nodes wait before they dial again: all at once would only
// look for those who have gone, and keep everybody else from the machine.
func (n *Network) dialler(conn net.Conn) (node int, known bool) {
	n.asking.Lock()
	defer n.asking.Unlock()
	return n.who(conn)
}

// enter makes the streams of a new connection known.
func (n *Network) enter(streams ...*stream) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.made++
	for _, s := range streams {
		s.number = n.made
		n.streams[s] = true
	}
}

func (n *Network) leave(streams ...*stream) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, s := range streams {
		delete(n.streams, s)
	}
}

// hangUp breaks both directions; what is on its way is lost.
func (s *stream) hangUp() {
	s.end.Do(func() {
		close(s.over)
		s.in.Close()
		s.out.Close()
	})
}

// read takes what is sent. When the sender hangs up, that arrives behind what it
// has sent before.
func (s *stream) read() {
	defer close(s.onWay)
	for {
		buf := make([]byte, pieceBytes)
		got, err := s.in.Read(buf)
		if got > 0 {
			select {
			case s.onWay <- piece{buf[:got], time.Now().Add(s.suffers())}:
			case <-s.over:
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// suffers does to the connection what its next piece brings about, and tells how long
// that one takes.
func (s *stream) suffers() time.Duration {
	n := s.network
	e, _ := n.effect(s.from, s.to)
	late := e.Delay + n.upTo(e.Jitter)
	if n.chance(e.Stall) {
		late += stallFor
	}
	if n.chance(e.Break) {
		s.hangUp()
	}
	if s.answers && n.chance(e.Unheard) {
		n.count(func(c *Counts) { c.Unheard++ }) // first, so that a test that sees the hang-up sees the count
		s.hangUp()
	}
	if n.chance(e.Stray) {
		late += n.upTo(strayFor)
		s.stray()
	}
	return late
}

// stray breaks the connection for who sends. What it has sent is still on its way, and
// what is answered to that nobody hears.
func (s *stream) stray() {
	n := s.network
	n.mu.Lock()
	s.strays = n.made
	n.mu.Unlock()
	s.back.vain.Store(true)
	s.in.Close()
}

// arrived counts a stream that has strayed and was overtaken by a newer one.
func (n *Network) arrived(s *stream) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for o := range n.streams {
		if s.strays > 0 && o.number > s.strays && o.from == s.from && o.to == s.to && o.answers == s.answers {
			n.counts.Overtaken++
			return
		}
	}
}

// write has the pieces arrive, in their order, when they are due and nothing is in
// their way.
func (s *stream) write() {
	defer s.hangUp()
	for p := range s.onWay {
		if !s.wait(p.due) {
			return
		}
		lost, over := s.passes(len(p.bytes))
		if over {
			return
		}
		if lost {
			continue
		}
		if _, err := s.out.Write(p.bytes); err != nil && !s.vain.Load() {
			return
		}
	}
	s.network.arrived(s)
	s.passes(0) // that the sender has hung up is held back, too
}

// wait returns at the time, or false when the connection is over.
func (s *stream) wait(due time.Time) bool {
	left := time.Until(due)
	if left <= 0 {
		return true
	}
	t := time.NewTimer(left)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-s.over:
		return false
	}
}

// passes waits until the way is free, and tells whether what goes it is lost.
func (s *stream) passes(size int) (lost, over bool) {
	for {
		e, changed := s.network.effect(s.from, s.to)
		if !e.Cut && (!e.SmallMTU || size <= smallMTU) {
			return e.Deaf, false
		}
		select {
		case <-changed:
		case <-s.over:
			return false, true
		}
	}
}
