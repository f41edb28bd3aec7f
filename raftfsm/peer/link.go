package peer

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"time"

	"coordd/resp/lobby"
)

// What connections may cost until they have said what they want.
const (
	room  = 256             // for them
	seats = 128             // for those that prove themselves at a time; one needs up to 300 KB for that
	stay  = 2 * time.Second // for which a seat is safe: much longer than a node needs
)

// Link is how a node's connections to other nodes are made and judged, both
// those that it dials and those that it accepts. Safe for many goroutines.
type Link struct {
	Connect DialFunc // opens a TCP connection; may be replaced before the first Dial

	secure  *tls.Config                  // nil: connections are plain, and nothing is proven
	report  func(addr string, err error) // see Proof.Dialed
	log     *slog.Logger
	dialled seldom       // complaints about nodes that were dialled
	came    seldom       // and about who came
	lobby   *lobby.Lobby // of those who come

	outbound connSet
	ctx      context.Context // cancelled by Close
	cancel   context.CancelFunc

	mu       sync.Mutex          // guards all below
	mistrust map[string]mistrust // by address
	moved    map[string]string   // the latest known address of each node, by ID
}

// DialFunc connects to an address.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// mistrust is when one side last did not believe the other.
type mistrust struct {
	at  time.Time
	why error
}

// NewLink makes a Link. Without proof its connections are plain. What it logs
// does not flood, whatever strangers do.
func NewLink(proof *Proof, log *slog.Logger) *Link {
	l := &Link{log: log, mistrust: map[string]mistrust{}, moved: map[string]string{}, lobby: lobby.New(room, seats, stay)}
	l.Connect = new(net.Dialer).DialContext
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.report = func(string, error) {}
	if proof != nil {
		l.secure = proof.config()
		if proof.Dialed != nil {
			l.report = proof.Dialed
		}
	}
	return l
}

// Close closes every dialed connection and makes pending and future dials fail.
func (l *Link) Close() {
	l.cancel()
	l.outbound.close()
}

// mistrustPause is how long nobody is dialled again who was not believed, or
// did not believe: neither side's core is to be busy with that.
const mistrustPause = time.Second

// Moved records the latest address of a node, or forgets it if addr is "". Dial tries it first.
func (l *Link) Moved(node, addr string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.moved[node] = addr; addr == "" {
		delete(l.moved, node)
	}
}

// Dial connects to a node's peer port, authenticates, and waits until the other side has accepted
// the preamble. Host names are resolved now. If the node is not at its latest known address, which
// may come from a registry that lags, Dial tries addr. That may take twice as long as timeout.
func (l *Link) Dial(addr string, p Preamble, timeout time.Duration) (net.Conn, error) {
	l.mu.Lock()
	latest, known := l.moved[p.To]
	l.mu.Unlock()
	if known && latest != addr {
		if conn, err := l.dial(latest, p, timeout); err == nil {
			return conn, nil
		}
	}
	conn, err := l.dial(addr, p, timeout)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && known && l.moved[p.To] == latest {
		l.moved[p.To] = addr
	}
	return conn, err
}

func (l *Link) dial(addr string, p Preamble, timeout time.Duration) (net.Conn, error) {
	if why := l.mistrusts(addr); why != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnproven, why)
	}
	ctx, cancel := context.WithTimeout(l.ctx, timeout)
	raw, err := l.Connect(ctx, "tcp", addr)
	cancel()
	if err != nil {
		return nil, err
	}
	if !l.outbound.add(raw) {
		return nil, net.ErrClosed
	}
	raw = &trackedConn{Conn: raw, key: raw, owner: &l.outbound}
	conn, err := l.greet(raw, p, timeout)
	if err == nil {
		l.lobby.Trust(raw.RemoteAddr())
		l.report(addr, nil)
		return conn, nil
	}
	raw.Close()
	if why := unproven(err); why != nil {
		l.note(addr, why)
		l.report(addr, why)
		if unsaid, now := l.dialled.take(time.Now()); now {
			l.log.Warn("cannot connect to peer", "error", why, "to", addr, "suppressed", unsaid)
		}
		return nil, fmt.Errorf("%w: %w", ErrUnproven, why)
	}
	return nil, err
}

// greet makes a raw connection one that both sides have agreed to.
func (l *Link) greet(raw net.Conn, p Preamble, timeout time.Duration) (net.Conn, error) {
	if err := raw.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	conn := raw
	if l.secure != nil {
		t := tls.Client(raw, l.secure)
		if err := t.Handshake(); err != nil {
			return nil, err
		}
		conn = sealedConn{t, raw}
	}
	if err := writePreamble(conn, p); err != nil {
		return nil, err
	}
	if err := readAnswer(conn); err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Time{})
}

// mistrusts tells why addr is not to be dialled now; nil if it may be.
func (l *Link) mistrusts(addr string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := l.mistrust[addr]; time.Since(last.at) < mistrustPause {
		return last.why
	}
	return nil
}

func (l *Link) note(addr string, why error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.mistrust, func(_ string, m mistrust) bool { return time.Since(m.at) > mistrustPause })
	l.mistrust[addr] = mistrust{time.Now(), why}
}

// admit has the dialling side of an accepted connection prove itself, and reads
// what it wants. The connection has a deadline.
func (l *Link) admit(raw net.Conn) (net.Conn, Preamble, error) {
	conn := raw
	if l.secure != nil {
		t := tls.Server(raw, l.secure)
		if err := t.Handshake(); err != nil {
			l.refused(raw, unproven(err))
			return nil, Preamble{}, err
		}
		conn = sealedConn{t, raw}
	}
	p, err := readPreamble(conn)
	if err != nil {
		l.refused(raw, unproven(err))
		return conn, p, err
	}
	l.lobby.Trust(raw.RemoteAddr())
	return conn, p, nil
}

// refusal is TLS's alert that a certificate is required. Both a node that makes
// no TLS and one that makes nothing else understand it.
var refusal = []byte{tlsAlert, tlsMajor, 3, 0, 2, 2, 116}

func (l *Link) refused(raw net.Conn, why error) {
	switch why {
	case nil:
		return
	case errHasNone.error, errOffersTLS.error:
		_, _ = raw.Write(refusal) // it may have gone
	}
	if unsaid, now := l.came.take(time.Now()); now {
		l.log.Warn("a connection to the peer port was refused", "error", why, "from", raw.RemoteAddr(), "suppressed", unsaid)
	}
}

// seldom lets one message pass in a while, and counts those that it kept back.
type seldom struct {
	mu   sync.Mutex // guards all below
	last time.Time
	kept int
}

// complainEvery is how often a Link complains at most.
const complainEvery = 10 * time.Second

// take tells whether to speak now, and how many were kept back since the last time.
func (s *seldom) take(now time.Time) (kept int, speak bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.last.IsZero() && now.Sub(s.last) < complainEvery {
		s.kept++
		return 0, false
	}
	kept, s.kept, s.last = s.kept, 0, now
	return kept, true
}
