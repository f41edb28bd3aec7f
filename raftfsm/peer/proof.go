package peer

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
)

// Proof is how the nodes of a cluster prove to one another that they belong
// together: TLS 1.3 in which both sides show a certificate. What it shows and
// whom it believes is up to the two functions, so it may change while the node
// runs. Whoever passes is trusted with everything: nodes have no ranks.
type Proof struct {
	// Certificate is shown to other nodes.
	Certificate func() (*tls.Certificate, error)
	// Verify judges what another node shows; the first certificate is its own, and
	// that it holds its key is proven; there is always one.
	Verify func(shown []*x509.Certificate) error
	// Dialed, if set, hears of each dialed connection that was accepted, with a nil error, or that
	// failed to authenticate. It must not block. It does not hear of inbound connections, which
	// anyone can make fail.
	Dialed func(addr string, err error)
}

// config is the same for both ends of a connection.
func (p *Proof) config() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return p.Certificate() },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return p.Certificate()
		},
		// Each side judges the other by VerifyConnection: what is asked is whether it
		// is a node of this cluster, not whether it has the name that was dialled.
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, // #nosec G402 -- VerifyConnection judges
		VerifyConnection: func(s tls.ConnectionState) error {
			if err := p.Verify(s.PeerCertificates); err != nil {
				return doubt{err}
			}
			return nil
		},
		SessionTicketsDisabled:      true, // each connection proves itself
		DynamicRecordSizingDisabled: true,
	}
}

// ErrUnproven says that one side of a connection did not believe the other, or
// that only one of them asks for proof.
var ErrUnproven = errors.New("peer authentication failed")

// ErrCertificateRejected means that the peer ended the handshake with an alert.
var ErrCertificateRejected = errors.New("the peer rejected this node's certificate: its cluster secret or CA is different or missing")

// doubt is why one side does not believe the other.
type doubt struct{ error }

var (
	errWantsProof = doubt{errors.New("the peer requires authentication, but this node was started without a cluster secret or tls-cluster")}
	errHasNone    = doubt{errors.New("the peer did not authenticate: it has no cluster secret or tls-cluster, or is not a coordd node")}
	errOffersTLS  = doubt{errors.New("the peer tried to authenticate, but this node was started without a cluster secret or tls-cluster")}
	errNotCoordd  = doubt{errors.New("the peer does not speak this version of the coordd peer protocol")}
)

// unproven tells what a failed handshake says of the trust between both sides;
// nil if it says nothing.
func unproven(err error) error {
	var why doubt
	var remote *net.OpError
	var header tls.RecordHeaderError
	switch {
	case errors.As(err, &why):
		return why.error
	case errors.As(err, &header) && header.Conn != nil: // its first words are no TLS
		return errHasNone.error
	case errors.As(err, &remote) && remote.Op == "remote error":
		return ErrCertificateRejected
	}
	return nil
}

// sealedConn is a TLS connection that ends at once, without a last word to the
// other side, which might not be reading. What it carries has lengths, so a
// connection that was cut off cannot pass for one that is complete.
type sealedConn struct {
	*tls.Conn
	raw net.Conn
}

func (c sealedConn) Close() error { return c.raw.Close() }
