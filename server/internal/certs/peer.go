package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"coordd/raftfsm/peer"
)

// PeerAuth authenticates peers with the current certificate files.
func (c *Files) PeerAuth() *peer.Proof {
	return &peer.Proof{
		Certificate: func() (*tls.Certificate, error) { return &c.current.Load().own, nil },
		Verify: func(chain []*x509.Certificate) error {
			if _, err := verifyPeer(chain, c.current.Load().cas); err != nil {
				return fmt.Errorf("%w: %w", errUntrusted, err)
			}
			return nil
		},
		Dialed: c.handshakes.record,
	}
}

// ConfigAuth authenticates peers with cfg's certificate, RootCAs and verification callbacks.
func ConfigAuth(cfg *tls.Config) (*peer.Proof, error) {
	if cfg.RootCAs == nil || len(cfg.Certificates) == 0 && cfg.GetCertificate == nil {
		return nil, errors.New("set RootCAs, and Certificates or GetCertificate")
	}
	return &peer.Proof{
		Certificate: func() (*tls.Certificate, error) {
			if len(cfg.Certificates) > 0 {
				return &cfg.Certificates[0], nil
			}
			return cfg.GetCertificate(&tls.ClientHelloInfo{})
		},
		Verify: func(chain []*x509.Certificate) error {
			verified, err := verifyPeer(chain, cfg.RootCAs)
			if err == nil && cfg.VerifyPeerCertificate != nil {
				var raw [][]byte
				for _, cert := range chain {
					raw = append(raw, cert.Raw)
				}
				err = cfg.VerifyPeerCertificate(raw, verified)
			}
			if err == nil && cfg.VerifyConnection != nil {
				err = cfg.VerifyConnection(tls.ConnectionState{Version: tls.VersionTLS13, PeerCertificates: chain, VerifiedChains: verified})
			}
			return err
		},
	}, nil
}

// verifyPeer requires a server certificate from the dialing side too, so that a
// client certificate from the same CA does not make its holder a node.
func verifyPeer(chain []*x509.Certificate, roots *x509.CertPool) ([][]*x509.Certificate, error) {
	return verify(chain, roots, x509.ExtKeyUsageServerAuth)
}
