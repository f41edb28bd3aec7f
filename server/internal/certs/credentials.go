package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"coordd/frontend/config"
	"coordd/internal/pemfile"
)

// credentials is an immutable set of loaded certificates.
type credentials struct {
	forPeers  bool // they also authenticate peers
	own       tls.Certificate
	presented []*x509.Certificate // those of own that Go can parse, the leaf first
	cas       []*x509.Certificate
	caPool    *x509.CertPool // nil: no CA is configured
	skipped   []error        // entries of the files that are not used
	clients   *tls.Config
	stamp     string // see stampFiles
}

// loadCredentials takes the stamp before reading, so that a concurrent change triggers
// another reload.
func loadCredentials(forPeers bool, setting func(name string) string) (*credentials, error) {
	c := &credentials{forPeers: forPeers, stamp: stampFiles(setting)}
	var reader pemfile.Reader
	var err error
	if c.own, err = reader.KeyPair(setting("tls-cert-file"), setting("tls-key-file")); err != nil {
		return nil, fmt.Errorf("tls-cert-file and tls-key-file: %w", err)
	}
	for _, der := range c.own.Certificate {
		if cert, err := x509.ParseCertificate(der); err == nil {
			c.presented = append(c.presented, cert)
		}
	}
	if file := setting("tls-ca-cert-file"); file != "" {
		if c.cas, err = reader.CAFile(file); err != nil {
			return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
	}
	if dir := setting("tls-ca-cert-dir"); dir != "" {
		inDir, err := reader.CADir(dir, setting("tls-cert-file"))
		if err != nil {
			return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
		}
		c.cas = append(c.cas, inDir...)
	}
	if len(c.cas) > 0 {
		c.caPool = pemfile.Pool(c.cas)
	}
	c.skipped = reader.Skipped
	// A new tls.Config has new session ticket keys, so clients are verified again after a
	// reload.
	c.clients = &tls.Config{Certificates: []tls.Certificate{c.own}, ClientCAs: c.caPool}
	c.clients.MinVersion, c.clients.MaxVersion = config.TLSVersions(setting("tls-protocols"))
	switch setting("tls-auth-clients") {
	case "yes":
		c.clients.ClientAuth = tls.RequireAndVerifyClientCert
	case "optional":
		c.clients.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if c.caPool == nil && (c.clients.ClientAuth != tls.NoClientCert || forPeers) {
		return nil, errors.New("verifying certificates requires tls-ca-cert-file or tls-ca-cert-dir")
	}
	return c, nil
}

// check returns the certificate that expires first, and any fault that the files alone show.
// Which CAs clients and other nodes trust is not among them.
func (c *credentials) check() (expiring *x509.Certificate, err error) {
	var cas []*x509.Certificate
	if c.forPeers {
		cas = c.cas // the node cannot do without its CA either
	}
	now, leaf := time.Now(), chain{c.own.Leaf}
	// A client may know only the root, so an intermediate in cas cannot stand in for a presented one.
	shown := leaf.extended(c.presented, validRoots(cas, now), now)
	needed := slices.Concat(shown, leaf.extended(c.presented, cas, now)[1:])
	if err := needed.checkDates(now); err != nil {
		return needed.expiring(), err
	}
	if len(c.presented) < len(c.own.Certificate) {
		return needed.expiring(), nil // one that Go cannot parse may be the next link
	}
	return needed.expiring(), shown.checkLinks(c.presented, c.cas)
}

// isLeafValid reports whether the node's own certificate is within its dates.
func (c *credentials) isLeafValid() bool { return isValidAt(c.own.Leaf, time.Now()) }

// verifyAsPeer returns why a node with these same files would refuse the certificate.
func (c *credentials) verifyAsPeer() error {
	presented, err := x509.ParseCertificates(slices.Concat(c.own.Certificate...))
	if err == nil {
		_, err = verifyPeer(presented, c.caPool)
	}
	return err
}

// tlsSettings are those that credentials come from.
var tlsSettings = []string{"tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-ca-cert-dir", "tls-auth-clients", "tls-protocols"}

// stampFiles returns a string that changes whenever a TLS setting or file does.
func stampFiles(setting func(name string) string) string {
	var stamp strings.Builder
	note := func(path string) {
		info, err := os.Stat(path)
		if err != nil {
			fmt.Fprintln(&stamp, path, err)
		} else if !info.IsDir() {
			fmt.Fprintln(&stamp, path, info.Size(), info.ModTime().UnixNano())
		}
	}
	for _, name := range tlsSettings {
		value := setting(name)
		fmt.Fprintln(&stamp, name, value)
		switch {
		case value == "":
		case name == "tls-ca-cert-dir":
			entries, _ := os.ReadDir(value) // an error shows when it is loaded
			for _, entry := range entries {
				note(filepath.Join(value, entry.Name()))
			}
		case strings.HasSuffix(name, "-file"):
			note(value)
		}
	}
	return stamp.String()
}
