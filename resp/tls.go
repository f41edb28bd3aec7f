package resp

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"coordd/resp/lobby"
)

// What a connection may cost before it speaks TLS.
const (
	tlsWithin   = 10 * time.Second       // from the connection to the end of the handshake
	maxUnproven = 256                    // connections in their handshakes; each needs up to 300 KB
	stay        = 2 * time.Second        // that one is safe though there are as many
	farewell    = 200 * time.Millisecond // for TLS's last word
)

// WithTLS makes one listener of two, of which secure speaks TLS; plain may be
// nil. Its Accept returns encrypted connections when their handshake is done,
// so that whoever does not get so far is no client and reaches no session. Package
// lobby says who has to wait when there are too many of those, and who has to go when
// there are more than room. config is asked for each connection; log hears why a
// handshake failed, at level info.
func WithTLS(plain, secure net.Listener, room int, config func() *tls.Config, log *slog.Logger) net.Listener {
	d := &doors{
		plain: plain, secure: secure, config: config, log: log,
		ready: make(chan net.Conn), failed: make(chan error), closed: make(chan struct{}),
		lobby: lobby.New(room, maxUnproven, stay),
	}
	go d.accept(secure, func(nc net.Conn) {
		go func() {
			if d.lobby.Enter(nc) {
				d.handshake(nc)
			}
		}()
	})
	if plain != nil {
		go d.accept(plain, d.pass)
	}
	return d
}

// doors is what WithTLS returns. Its goroutines end with it.
type doors struct {
	plain, secure net.Listener
	config        func() *tls.Config
	log           *slog.Logger

	ready  chan net.Conn
	failed chan error // what accepting failed with
	closed chan struct{}
	once   sync.Once
	lobby  *lobby.Lobby // of the handshakes
}

// Accept implements net.Listener.
func (d *doors) Accept() (net.Conn, error) {
	select {
	case nc := <-d.ready:
		return nc, nil
	case err := <-d.failed:
		return nil, err
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener: both are closed, and so is who has not come in.
func (d *doors) Close() error {
	d.once.Do(func() { close(d.closed) })
	err := d.secure.Close()
	if d.plain != nil {
		err = errors.Join(err, d.plain.Close())
	}
	d.lobby.Close()
	return err
}

// Addr implements net.Listener: the plain one's, if there is one.
func (d *doors) Addr() net.Addr {
	if d.plain != nil {
		return d.plain.Addr()
	}
	return d.secure.Addr()
}

func (d *doors) accept(ln net.Listener, welcome func(net.Conn)) {
	for {
		nc, err := ln.Accept()
		if err == nil {
			welcome(nc)
			continue
		}
		select {
		case d.failed <- err: // whoever accepts waits before it comes again
		case <-d.closed:
			return
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// pass hands a connection to Accept.
func (d *doors) pass(nc net.Conn) {
	select {
	case d.ready <- nc:
	case <-d.closed:
		_ = nc.Close()
	}
}

func (d *doors) handshake(raw net.Conn) {
	// A connection that is closed already shows that in the handshake.
	_ = raw.SetDeadline(time.Now().Add(tlsWithin))
	t := tls.Server(raw, d.config())
	err := t.Handshake()
	d.lobby.Leave(raw)
	if err != nil {
		d.log.Debug("TLS handshake failed", "error", err, "addr", raw.RemoteAddr())
		_ = raw.Close()
		return
	}
	_ = raw.SetDeadline(time.Time{})
	d.pass(tlsConn{t, raw})
}

// tlsConn is an encrypted connection whose Close does not wait, though TLS has
// a last word to say, which a client that does not read keeps waiting.
type tlsConn struct {
	*tls.Conn
	raw net.Conn
}

func (c tlsConn) Close() error {
	late := time.AfterFunc(farewell, func() { _ = c.raw.Close() })
	go func() {
		_ = c.Conn.Close()
		late.Stop()
	}()
	return nil
}

// Encrypted tells whether the client speaks TLS.
func (c *Conn) Encrypted() bool {
	_, yes := c.nc.(tlsConn)
	return yes
}
