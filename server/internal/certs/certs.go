// Package certs loads TLS certificates and sets up mutual TLS between nodes.
//
// Each reload creates a new TLS configuration, so a resumed session cannot outlive its CA.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"coordd/commands/config"
	"coordd/internal/textfile"
)

// Files holds the certificates that the tls-* settings name. It is safe for concurrent
// use.
type Files struct {
	setting  func(name string) string // returns the current value
	forPeers bool                     // the files also authenticate peers
	log      *slog.Logger
	current  atomic.Pointer[credentials] // nil until Load
	rejected atomic.Pointer[rejection]   // nil unless the latest files are unusable
	warned   *credentials                // whose fault has been logged; used only by ReloadIfChanged
}

// rejection is why some files are not in use.
type rejection struct {
	stamp string
	err   error
}

// credentials is an immutable set of loaded certificates.
type credentials struct {
	own     tls.Certificate
	cas     *x509.CertPool // nil: no CA is configured
	clients *tls.Config
	stamp   string // see stampFiles
}

// NewFiles returns Files that have not been loaded yet.
func NewFiles(setting func(name string) string, forPeers bool, log *slog.Logger) *Files {
	return &Files{setting: setting, forPeers: forPeers, log: log}
}

// ReloadIfChanged reloads the files if any has changed. Unusable files are logged once, and tried each
// time, since their permissions or the time may be all that is wrong. It must not be called concurrently
// with itself.
func (c *Files) ReloadIfChanged() {
	if stamp := stampFiles(c.setting); stamp == c.current.Load().stamp {
		c.rejected.Store(nil)
	} else {
		earlier := c.rejected.Load()
		if err := c.Load(); err == nil {
			c.log.Info("TLS files changed: certificates reloaded")
		} else if earlier == nil || earlier.stamp != stamp {
			c.log.Warn("the changed TLS files cannot be used, keeping the current certificates", "error", err)
		}
	}
	if current := c.current.Load(); current != c.warned {
		if _, err := current.verify(c.forPeers); err != nil {
			c.log.Error("new TLS connections will fail while the certificate is invalid", "error", err)
			c.warned = current
		}
	}
}

// Load reads all files and uses them from now on.
func (c *Files) Load() error {
	stamp := stampFiles(c.setting)
	loaded, err := c.loadSuccessor(c.setting)
	if err != nil {
		c.rejected.Store(&rejection{stamp, err})
		return err
	}
	c.current.Store(loaded)
	c.rejected.Store(nil)
	return nil
}

// loadSuccessor refuses a certificate that others would refuse, unless there is no better one to keep.
func (c *Files) loadSuccessor(setting func(name string) string) (*credentials, error) {
	loaded, err := loadCredentials(c.forPeers, setting)
	current := c.current.Load()
	if err != nil || current == nil {
		return loaded, err
	}
	if _, err := loaded.verify(c.forPeers); err != nil {
		if _, currentErr := current.verify(c.forPeers); currentErr == nil {
			return nil, err
		}
	}
	return loaded, nil
}

// ClientConfig is the configuration for the next client's connection.
func (c *Files) ClientConfig() *tls.Config { return c.current.Load().clients }

// Prepare validates the TLS settings of a CONFIG SET. done puts them into effect.
func (c *Files) Prepare(values map[string]string) (done func(), refusal string) {
	affectsTLS := false
	for name := range values {
		affectsTLS = affectsTLS || strings.HasPrefix(name, "tls-")
	}
	if !affectsTLS || c.current.Load() == nil {
		return func() {}, ""
	}
	loaded, err := c.loadSuccessor(func(name string) string {
		if value, changes := values[name]; changes {
			return value
		}
		return c.setting(name)
	})
	if err != nil {
		c.log.Warn("CONFIG SET names TLS files that cannot be used", "error", err)
		return nil, "Unable to update TLS configuration. Check server logs."
	}
	return func() { c.current.Store(loaded) }, ""
}

// loadCredentials takes the stamp before reading, so that a concurrent change triggers
// another reload.
func loadCredentials(forPeers bool, setting func(name string) string) (*credentials, error) {
	c := &credentials{stamp: stampFiles(setting)}
	var err error
	if c.own, err = textfile.ReadKeyPair(setting("tls-cert-file"), setting("tls-key-file")); err != nil {
		return nil, fmt.Errorf("tls-cert-file and tls-key-file: %w", err)
	}
	if c.own.Leaf, err = x509.ParseCertificate(c.own.Certificate[0]); err != nil { // a program's GODEBUG may leave it unset
		return nil, fmt.Errorf("tls-cert-file: %w", err)
	}
	if c.cas, err = loadCAs(setting("tls-ca-cert-file"), setting("tls-ca-cert-dir")); err != nil {
		return nil, err
	}
	// A new tls.Config has new session ticket keys, so clients are verified again after a
	// reload.
	c.clients = &tls.Config{Certificates: []tls.Certificate{c.own}, ClientCAs: c.cas}
	c.clients.MinVersion, c.clients.MaxVersion = config.TLSVersions(setting("tls-protocols"))
	switch setting("tls-auth-clients") {
	case "yes":
		c.clients.ClientAuth = tls.RequireAndVerifyClientCert
	case "optional":
		c.clients.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if c.cas == nil && (c.clients.ClientAuth != tls.NoClientCert || forPeers) {
		return nil, errors.New("verifying certificates requires tls-ca-cert-file or tls-ca-cert-dir")
	}
	return c, nil
}

// loadCAs reads a CA file and directory. It returns nil if both names are empty.
func loadCAs(file, dir string) (*x509.CertPool, error) {
	if file == "" && dir == "" {
		return nil, nil
	}
	pool := x509.NewCertPool()
	if file != "" {
		text, err := textfile.Read(file)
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
			text, err := textfile.Read(path)
			if err != nil {
				return nil, fmt.Errorf("tls-ca-cert-dir: %w", err)
			}
			found = pool.AppendCertsFromPEM(text) || found
		}
		if !found {
			return nil, fmt.Errorf("tls-ca-cert-dir: no file in %s contains a certificate", dir)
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

// stampFiles returns a string that changes whenever a TLS setting or file does.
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
