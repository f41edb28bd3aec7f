// Package portkind finds out which of a node's ports an address is, to explain why a connection has failed.
// Its probes carry no credentials and change nothing.
package portkind

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"time"
)

// Kind is a kind of port, as a message names it.
type Kind string

// The kinds.
const (
	Unknown   Kind = ""
	Client    Kind = "a client port"
	TLSClient Kind = "a TLS client port"
	Peer      Kind = "a peer port"
	HTTP      Kind = "an HTTP port"
	DNS       Kind = "a DNS port"
)

// DialFunc is net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// probeTimeout limits each of the three probes.
const probeTimeout = 400 * time.Millisecond

// MayExplain reports whether the failure of a client is worth the probes. After a timeout they would
// only add their own.
func MayExplain(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	timedOut := ok && failure.Timeout()
	return !timedOut && !errors.Is(err, syscall.ECONNREFUSED)
}

// Identify returns the kind of the port at addr.
func Identify(ctx context.Context, dial DialFunc, addr string) Kind {
	for _, probe := range []func(net.Conn) Kind{probeText, probeTLS, probeDNS} {
		if kind, err := run(ctx, dial, addr, probe); kind != Unknown || err != nil {
			return kind
		}
	}
	return Unknown
}

func run(ctx context.Context, dial DialFunc, addr string, probe func(net.Conn) Kind) (Kind, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return Unknown, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	return probe(conn), nil
}

// peerRefusal is the TLS alert "certificate required". A peer port with authentication answers plain text with
// it, and one without answers TLS with it.
const peerRefusal = "\x15\x03\x03\x00\x02\x02\x74"

// exchange returns the first bytes of the reply to a request.
func exchange(conn net.Conn, request string) string {
	if _, err := io.WriteString(conn, request); err != nil {
		return ""
	}
	reply := make([]byte, len(peerRefusal))
	n, _ := io.ReadFull(conn, reply) // a short reply is judged as it is
	return string(reply[:n])
}

// probeText sends what is both an HTTP request and an unknown Redis command. Go's HTTPS server answers it too.
func probeText(conn net.Conn) Kind {
	switch reply := exchange(conn, "HEAD /livez HTTP/1.0\r\n\r\n"); {
	case reply == peerRefusal:
		return Peer
	case strings.HasPrefix(reply, "HTTP/"):
		return HTTP
	case strings.HasPrefix(reply, "-"):
		return Client
	}
	return Unknown
}

// probeTLS trusts no certificate, so the handshake ends when the server has shown one.
func probeTLS(conn net.Conn) Kind {
	err := tls.Client(conn, &tls.Config{ServerName: "coordd", RootCAs: x509.NewCertPool()}).Handshake()
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return TLSClient
	case err != nil && strings.HasSuffix(err.Error(), "certificate required"): // the alert's type is not exported
		return Peer
	}
	return Unknown
}

// probeDNS asks for the address of the root, and expects its query's ID back.
func probeDNS(conn net.Conn) Kind {
	const (
		length, id = "\x00\x11", "id"
		header     = id + "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00"
		question   = "\x00\x00\x01\x00\x01"
	)
	if strings.Index(exchange(conn, length+header+question), id) == len(length) {
		return DNS
	}
	return Unknown
}
