package simnet

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"time"
)

// backlog is how many connections wait for Accept.
const backlog = 4096

// Dialer returns the equivalent of net.Dialer.DialContext for a process on a host.
func (n *Network) Dialer(from string) func(ctx context.Context, network, to string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	crashes := n.host(from).crashes
	return func(ctx context.Context, network, to string) (net.Conn, error) {
		n.mu.Lock()
		pause := 2 * n.route(from, to).latency()
		n.mu.Unlock()
		for ; ; pause = time.Second { // a lost SYN is sent again
			select {
			case <-ctx.Done():
				return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
			case <-time.After(pause):
			}
			if conn, err := n.connect(from, to, crashes); err != nil {
				return nil, &net.OpError{Op: "dial", Net: network, Err: err}
			} else if conn != nil {
				return conn, nil
			}
		}
	}
}

// connect returns neither a connection nor an error if the SYN is lost.
func (n *Network) connect(from, to string, crashes int) (*Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l, there, back := n.listeners[to], n.route(from, to), n.route(to, from)
	switch {
	case there.from.crashes != crashes:
		return nil, net.ErrClosed
	case there.cut || back.cut || there.from.Paused || there.to.off:
		return nil, nil
	case l == nil || there.refused:
		return nil, syscall.ECONNREFUSED
	case len(l.queue) == backlog:
		return nil, nil
	}
	there.from.ports++
	up, down := newStream(there), newStream(back)
	dialed := &Conn{net: n, in: down, out: up, addr: addr{"tcp", fmt.Sprint(there.from.name, ":", 32768+there.from.ports%32768)}}
	dialed.peer = &Conn{net: n, in: up, out: down, addr: l.addr, peer: dialed}
	n.conns[dialed] = true
	l.queue <- dialed.peer
	return dialed, nil
}

// Listen opens a port, and so powers its host on.
func (n *Network) Listen(address string) (net.Listener, error) { return n.listen(addr{"tcp", address}) }

// ListenSockets is Listen for a port that accepts Sockets.
func (n *Network) ListenSockets(address string) (net.Listener, error) {
	return n.listen(addr{socketNetwork, address})
}

// SocketAddr returns the Addr of the listener that ListenSockets returns.
func SocketAddr(address string) net.Addr { return addr{socketNetwork, address} }

func (n *Network) listen(a addr) (ln net.Listener, err error) {
	n.change(func() {
		if n.listeners[a.address] != nil {
			err = fmt.Errorf("listen %s: %w", a, syscall.EADDRINUSE)
			return
		}
		l := &listener{net: n, addr: a, host: n.host(a.address), queue: make(chan *Conn, backlog)}
		n.listeners[a.address], l.host.off, ln = l, false, l
	})
	return ln, err
}

type listener struct {
	net   *Network
	addr  addr
	host  *host
	queue chan *Conn // closed by unbind
}

func (l *listener) Accept() (net.Conn, error) {
	conn, open := <-l.queue
	switch {
	case !open:
		return nil, net.ErrClosed
	case l.addr.network == socketNetwork:
		return Socket{conn}, nil
	}
	return conn, nil
}

func (l *listener) Close() error {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.net.listeners[l.addr.address] == l {
		l.unbind()
	}
	for conn := range l.queue {
		conn.close()
	}
	return nil
}

// unbind requires l.net.mu.
func (l *listener) unbind() {
	delete(l.net.listeners, l.addr.address)
	close(l.queue)
}

func (l *listener) Addr() net.Addr { return l.addr }

type addr struct{ network, address string }

func (a addr) Network() string { return a.network }
func (a addr) String() string  { return a.address }
