package peer

import (
	"errors"
	"net"
	"sync"
	"time"
)

// Accept takes over a connection whose preamble has been read. It must answer
// quickly with an error text to refuse it; on nil it owns conn from then on,
// and must not write to it before Accept returned.
type Accept func(conn net.Conn, p Preamble) error

// Listener takes connections on the peer port and hands each to its owner.
type Listener struct {
	ln     net.Listener
	link   *Link
	accept Accept

	conns     connSet
	closePort func() error   // closes ln once
	wg        sync.WaitGroup // the accept loop and the handshakes
}

// Listen opens the peer port, whose connections prove themselves as link says.
// Serve must be called to accept.
func Listen(addr string, link *Link, accept Accept) (*Listener, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return NewListener(ln, link, accept), nil
}

// NewListener is like Listen for an open listener, of which it takes ownership.
func NewListener(ln net.Listener, link *Link, accept Accept) *Listener {
	return &Listener{ln: ln, link: link, accept: accept, closePort: sync.OnceValue(ln.Close)}
}

// Addr is the address listened on.
func (l *Listener) Addr() net.Addr { return l.ln.Addr() }

// Serve accepts in the background until Close.
func (l *Listener) Serve() { l.wg.Go(l.loop) }

func (l *Listener) loop() {
	for {
		conn, err := l.ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed), err != nil && l.conns.isClosed():
			return
		case err != nil: // out of file descriptors, most likely: let some go first
			time.Sleep(50 * time.Millisecond)
			continue
		}
		if !l.conns.add(conn) {
			return
		}
		l.wg.Go(func() {
			if !l.link.lobby.Enter(conn) {
				l.conns.remove(conn)
				return
			}
			defer l.link.lobby.Leave(conn)
			l.handshake(conn)
		})
	}
}

func (l *Listener) handshake(raw net.Conn) {
	tracked := &trackedConn{Conn: raw, key: raw, owner: &l.conns}
	if raw.SetDeadline(time.Now().Add(handshakeTimeout)) != nil {
		tracked.Close()
		return
	}
	conn, p, err := l.link.admit(raw)
	if err != nil {
		tracked.Close()
		return
	}
	tracked.Conn = conn
	ready := &gatedConn{Conn: tracked, open: make(chan struct{})}
	if err := l.accept(ready, p); err != nil {
		_ = writeAnswer(conn, err.Error())
		tracked.Close()
		return
	}
	if writeAnswer(conn, "") != nil || conn.SetDeadline(time.Time{}) != nil {
		tracked.Close()
	}
	close(ready.open)
}

// Stop closes the port and every accepted connection without waiting.
func (l *Listener) Stop() {
	l.conns.close()
	_ = l.closePort() // Close reports the error
}

// Close calls Stop and waits for the listener's goroutines.
func (l *Listener) Close() error {
	l.Stop()
	l.link.lobby.Close()
	l.wg.Wait()
	return l.closePort()
}

// gatedConn holds back its new owner until the yes of the handshake is out, so
// that nothing can overtake it.
type gatedConn struct {
	net.Conn
	open chan struct{} // closed when the handshake is over
}

func (c *gatedConn) Read(b []byte) (int, error) {
	<-c.open
	return c.Conn.Read(b)
}

func (c *gatedConn) Write(b []byte) (int, error) {
	<-c.open
	return c.Conn.Write(b)
}
