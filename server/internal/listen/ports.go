// Package listen opens a node's client ports and limits the connections to them.
//
// The plain, TLS, cluster and Sentinel ports on every bind address, and the Unix socket, become one
// listener. A node checks them when it starts but opens them last, so that clients of a node that
// is waiting for peers are refused and try another.
package listen

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"

	"coordd/resp"
	"coordd/server/internal/settings"
)

// Ports describes the client ports.
type Ports struct {
	Settings *settings.Settings
	// Plain, TLS, Cluster and Sentinel, if set, replace the ports in Settings.
	Plain, TLS, Cluster, Sentinel net.Listener

	TLSConfig  func() *tls.Config // for the next connection
	Handshakes int                // the limit of concurrent TLS handshakes
	// Order, if set, makes commands from a listener's connections keep their arrival order.
	Order func(ln net.Listener, secure bool) (net.Listener, error)
	Log   *slog.Logger
}

// Check fails if a TCP port is in use.
func (p Ports) Check() error {
	if p.Plain != nil || p.TLS != nil || p.Cluster != nil || p.Sentinel != nil {
		return nil
	}
	plain, secure, err := p.openTCP()
	return closeAfter(err, plain, secure)
}

// Open opens the ports as one listener. The data directory must exist.
func (p Ports) Open() (net.Listener, error) {
	if p.Settings.NoClientPort() {
		return Merge(), nil
	}
	plain, secure, err := p.openTCP()
	if err != nil {
		return nil, closeAfter(err, plain, secure)
	}
	if p.Settings.UnixSocket != "" {
		ln, err := listenUnix(p.Settings)
		if err != nil {
			return nil, closeAfter(fmt.Errorf("unixsocket: %w", err), plain, secure)
		}
		plain = mergeListeners(plain, ln)
	}
	if secure == nil {
		return plain, nil
	}
	return resp.WithTLS(plain, secure, p.Handshakes, p.TLSConfig, p.Log), nil
}

// openTCP also returns the listeners that it has opened before an error.
func (p Ports) openTCP() (plain, secure net.Listener, err error) {
	s, main := p.Settings, &plain
	if s.PlainPort() == 0 {
		main = &secure
	}
	for _, each := range []struct {
		name string
		port int
		ln   net.Listener
		into *net.Listener
	}{
		{"client port", s.PlainPort(), p.Plain, &plain},
		{"client port for TLS", s.TLSPort, p.TLS, &secure},
		{"cluster port", s.ClusterPort, p.Cluster, main},
		{"cluster port for TLS", s.ClusterTLSPort, nil, &secure},
		{"Sentinel port", s.SentinelPort, p.Sentinel, main},
		{"Sentinel port for TLS", s.SentinelTLSPort, nil, &secure},
	} {
		ln := p.ordered(each.ln, each.into == &secure)
		if ln == nil && each.port > 0 {
			if ln, err = p.listenTCP(each.port, each.into == &secure); err != nil {
				return plain, secure, fmt.Errorf("%s: %w", each.name, err)
			}
		}
		*each.into = mergeListeners(*each.into, ln)
	}
	return plain, secure, nil
}

func (p Ports) ordered(ln net.Listener, secure bool) net.Listener {
	if ln == nil || p.Order == nil {
		return ln
	}
	wrapped, err := p.Order(ln, secure)
	if err != nil {
		p.Log.Warn("a PUBLISH may overtake an unconfirmed SUBSCRIBE on this port", "addr", ln.Addr(), "error", err)
		return ln
	}
	return wrapped
}

// listenTCP opens one client port on every bind address.
func (p Ports) listenTCP(port int, secure bool) (all net.Listener, err error) {
	for _, h := range p.Settings.BindHosts() {
		var ln net.Listener
		ln, err = net.Listen(h.Network, net.JoinHostPort(h.Host, strconv.Itoa(port)))
		switch {
		case err == nil:
			all = mergeListeners(all, p.ordered(ln, secure))
		case h.Optional && (errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) || errors.Is(err, syscall.EPROTONOSUPPORT)):
			p.Log.Debug("skipping an unavailable bind address", "error", err)
		default:
			return nil, closeAfter(err, all)
		}
	}
	if all == nil {
		return nil, err
	}
	return all, nil
}

// closeAfter closes the listeners that were opened before err, skipping nil ones.
func closeAfter(err error, opened ...net.Listener) error {
	for _, ln := range opened {
		if ln != nil {
			err = errors.Join(err, ln.Close())
		}
	}
	return err
}
