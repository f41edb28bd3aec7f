package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"coordd/frontend/config"
)

// credentials is an immutable set of loaded certificates.
type credentials struct {
	source   *source
	forPeers bool // they also authenticate peers
	own      tls.Certificate
	chain    []*x509.Certificate // those of own, the leaf first
	cas      *x509.CertPool      // never nil, which would mean the system's CAs
	clients  *tls.Config
}

func newCredentials(s *source, forPeers bool) (c *credentials, err error) {
	c = &credentials{source: s, forPeers: forPeers, cas: x509.NewCertPool()}
	if c.own, err = s.cert.KeyPair(s.key); err != nil {
		return nil, fmt.Errorf("tls-cert-file and tls-key-file: %w", err)
	}
	if c.chain, err = x509.ParseCertificates(slices.Concat(c.own.Certificate...)); err != nil {
		return nil, fmt.Errorf("tls-cert-file: %w", err)
	}
	if s.caFile.Path != "" {
		if c.cas, err = s.caFile.Pool(); err != nil {
			return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
	}
	if s.caDir != "" {
		if err := c.trustCADir(); err != nil {
			return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
		}
	}
	// A new tls.Config has new session ticket keys, so clients are verified again after a
	// reload.
	c.clients = &tls.Config{Certificates: []tls.Certificate{c.own}, ClientCAs: c.cas}
	c.clients.MinVersion, c.clients.MaxVersion = config.TLSVersions(s.protocols)
	switch s.authClients {
	case "yes":
		c.clients.ClientAuth = tls.RequireAndVerifyClientCert
	case "optional":
		c.clients.ClientAuth = tls.VerifyClientCertIfGiven
	}
	hasCA := s.caFile.Path != "" || s.caDir != ""
	if !hasCA && (c.clients.ClientAuth != tls.NoClientCert || forPeers) {
		return nil, errors.New("verifying certificates requires tls-ca-cert-file or tls-ca-cert-dir")
	}
	return c, nil
}

// trustCADir adds the CAs of the directory, which must have at least one. A Secret of cert-manager has
// the node's own chain beside its CA, so only a self-signed certificate of that chain counts.
func (c *credentials) trustCADir() error {
	hasCA := false
	for _, file := range c.source.inCADir {
		found, err := file.AppendTo(c.cas)
		if err != nil {
			return err
		}
		hasCA = hasCA || found
	}
	for _, cert := range c.chain {
		if c.source.isCertInCADir && isSelfIssued(cert) {
			c.cas.AddCert(cert)
			hasCA = true
		}
	}
	if !hasCA {
		return fmt.Errorf("no file in %s contains a PEM certificate of a CA", c.source.caDir)
	}
	return nil
}
