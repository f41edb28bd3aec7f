package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands/config"
	"coordd/raftfsm/peer"
)

// certificates are what this node shows and whom it believes, as the settings
// and the files that they name are now. Safe for many goroutines.
type certificates struct {
	setting func(name string) string // its value in effect
	log     *slog.Logger
	now     atomic.Pointer[credentials] // nil until load
}

// credentials are certificates as they were at one moment. They never change.
type credentials struct {
	own     tls.Certificate
	cas     *x509.CertPool // nil: nobody is believed
	clients *tls.Config
	stamp   string // of the settings and files that they come from
}

// load reads all files and uses them from now on.
func (c *certificates) load() error {
	loaded, err := loadCredentials(c.setting)
	if err == nil {
		c.now.Store(loaded)
	}
	return err
}

// forClients is the configuration for the next client's connection.
func (c *certificates) forClients() *tls.Config { return c.now.Load().clients }

// proof is how nodes prove themselves by these certificates. A node that dials
// is a client of TLS, but one of a kind: so that whoever has a certificate for
// clients is no node yet, it must be one for servers on both sides.
func (c *certificates) proof() *peer.Proof {
	return &peer.Proof{
		Certificate: func() (*tls.Certificate, error) { return &c.now.Load().own, nil },
		Verify: func(shown []*x509.Certificate) error {
			between := x509.NewCertPool()
			for _, cert := range shown[1:] {
				between.AddCert(cert)
			}
			_, err := shown[0].Verify(x509.VerifyOptions{
				Roots: c.now.Load().cas, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
			})
			return err
		},
	}
}

// startReloading reloads the certificates on SIGHUP and when their files change,
// until ctx ends.
func (c *certificates) startReloading(ctx context.Context) {
	if c.now.Load() == nil {
		onSIGHUP(ctx, func() { c.log.Info("SIGHUP: no certificates to reload") })
		return
	}
	go c.watch(ctx)
	onSIGHUP(ctx, func() {
		if err := c.load(); err != nil {
			c.log.Warn("SIGHUP: cannot reload TLS certificates, keeping the current ones", "error", err)
			return
		}
		c.log.Info("SIGHUP: reloaded TLS certificates")
	})
}

// lookEveryFile is how often the files are looked at.
const lookEveryFile = 2 * time.Second

// watch reads the files anew when one of them has changed, until ctx ends. What
// cannot be used is told once, and what was there before stays in use.
func (c *certificates) watch(ctx context.Context) {
	refused := ""
	every(ctx, lookEveryFile, func() {
		stamp := stampFiles(c.setting)
		if stamp == c.now.Load().stamp || stamp == refused {
			return
		}
		refused = ""
		if err := c.load(); err != nil {
			c.log.Warn("the changed TLS files cannot be used, and those from before stay in use", "error", err)
			refused = stamp
		}
	})
}

// prepare answers a CONFIG SET of some settings: if it is about TLS, the files
// that are named then must be fit for use.
func (c *certificates) prepare(values map[string]string) (done func(), refusal string) {
	about := false
	for name := range values {
		about = about || strings.HasPrefix(name, "tls-")
	}
	if !about || c.now.Load() == nil {
		return func() {}, ""
	}
	loaded, err := loadCredentials(func(name string) string {
		if value, changes := values[name]; changes {
			return value
		}
		return c.setting(name)
	})
	if err != nil {
		c.log.Warn("CONFIG SET names TLS files that cannot be used", "error", err)
		return nil, "Unable to update TLS configuration. Check server logs."
	}
	return func() { c.now.Store(loaded) }, ""
}

// loadCredentials reads the files that settings name. The stamp is taken first:
// what changes meanwhile is seen as a change later.
func loadCredentials(setting func(name string) string) (*credentials, error) {
	c := &credentials{stamp: stampFiles(setting)}
	var err error
	if c.own, err = loadKeyPair(setting("tls-cert-file"), setting("tls-key-file")); err != nil {
		return nil, fmt.Errorf("tls-cert-file and tls-key-file: %w", err)
	}
	if c.cas, err = loadCAs(setting("tls-ca-cert-file"), setting("tls-ca-cert-dir")); err != nil {
		return nil, err
	}
	// A configuration of its own for each set of files also means keys of its own
	// for resumed sessions: who was believed under the one is asked again.
	c.clients = &tls.Config{Certificates: []tls.Certificate{c.own}, ClientCAs: c.cas}
	c.clients.MinVersion, c.clients.MaxVersion = config.TLSVersions(setting("tls-protocols"))
	switch setting("tls-auth-clients") {
	case "yes":
		c.clients.ClientAuth = tls.RequireAndVerifyClientCert
	case "optional":
		c.clients.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if c.cas == nil && (c.clients.ClientAuth != tls.NoClientCert || setting("tls-cluster") == "yes") {
		return nil, errors.New("without tls-ca-cert-file or tls-ca-cert-dir nobody's certificate can be judged")
	}
	return c, nil
}

func loadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readText(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readText(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// loadCAs reads a file and a folder of certificates, either or both; nil where
// neither is named.
func loadCAs(file, dir string) (*x509.CertPool, error) {
	if file == "" && dir == "" {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if file != "" {
		text, err := readText(file)
		if err != nil {
			return nil, fmt.Errorf("tls-ca-cert-file: %w", err)
		}
		if !pool.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("tls-ca-cert-file: %s holds no certificate", file)
		}
	}
	if dir != "" {
		found := false
		paths, err := filesIn(dir)
		if err != nil {
			return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
		}
		for _, path := range paths {
			text, err := readText(path)
			if err != nil {
				return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
			}
			found = pool.AppendCertsFromPEM(text) || found
		}
		if !found {
			return nil, fmt.Errorf("tls-ca-cert-dir: no file of %s holds a certificate", dir)
		}
	}
	return pool, nil
}

func filesIn(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// tlsSettings are those that credentials come from.
var tlsSettings = []string{"tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-ca-cert-dir", "tls-auth-clients", "tls-protocols"}

// stampFiles is a text that is another one when a setting, or a file that one
// names, is.
func stampFiles(setting func(name string) string) string {
	var stamp strings.Builder
	note := func(path string) {
		info, err := os.Stat(path)
		if err != nil {
			fmt.Fprintln(&stamp, path, err)
			return
		}
		fmt.Fprintln(&stamp, path, info.Size(), info.ModTime().UnixNano())
	}
	for _, name := range tlsSettings {
		value := setting(name)
		fmt.Fprintln(&stamp, name, value)
		switch {
		case value == "":
		case name == "tls-ca-cert-dir":
			paths, _ := filesIn(value) // an error shows when it is loaded
			for _, path := range paths {
				note(path)
			}
		case strings.HasSuffix(name, "-file"):
			note(value)
		}
	}
	return stamp.String()
}
