// Package certs loads TLS certificates and sets up mutual TLS between nodes.
//
// Each reload creates a new TLS configuration, so a resumed session cannot outlive its CA.
//
// A certificate's health rests on two facts: what crypto/x509 says of its chain (chain.go), and how the
// node's connections to other nodes went (handshakes.go). The node's own CAs do not tell what the
// others trust.
package certs

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
)

// Files holds the certificates that the tls-* settings name. It is safe for concurrent
// use.
type Files struct {
	cfg        Config
	current    atomic.Pointer[credentials] // nil until Load
	rejected   atomic.Pointer[rejection]   // nil unless the latest files are unusable
	handshakes handshakes

	warned *credentials // whose present fault has been logged; only Refresh uses it
}

// Config is what Files needs from its node.
type Config struct {
	// Setting returns the current value of a tls-* setting.
	Setting func(name string) string
	// ForPeers is set if the files also authenticate peers.
	ForPeers bool
	Log      *slog.Logger
}

// rejection is why some files are not in use.
type rejection struct {
	source *source
	err    error
}

// NewFiles returns Files that have not been loaded yet.
func NewFiles(cfg Config) *Files {
	return &Files{cfg: cfg, handshakes: handshakes{latest: map[string]handshake{}}}
}

// Refresh reloads the files if the content of any has changed, and logs a new fault of the certificate
// in use. It must not be called concurrently with itself.
func (c *Files) Refresh() {
	c.reloadIfChanged()
	current := c.current.Load()
	if _, err := c.checkInUse(current); err == nil {
		c.warned = nil
	} else if current != c.warned {
		c.cfg.Log.Error("new TLS connections may fail because of a certificate problem", "error", err)
		c.warned = current
	}
}

// reloadIfChanged logs unusable files once, and tries them each time, since their permissions or the
// time may be all that is wrong.
func (c *Files) reloadIfChanged() {
	latest, err := c.readSource(c.cfg.Setting)
	if err == nil && latest.equal(c.current.Load().source) {
		c.rejected.Store(nil)
		return
	}
	earlier := c.rejected.Load()
	if err := c.Load(); err == nil {
		c.cfg.Log.Info("TLS files changed: certificates reloaded")
	} else if earlier == nil || !earlier.source.equal(latest) {
		c.cfg.Log.Warn("the changed TLS files cannot be used, keeping the current certificates", "error", err)
	}
}

// Load reads all files and uses them from now on.
func (c *Files) Load() error {
	latest, err := c.readSource(c.cfg.Setting)
	var loaded *credentials
	if err == nil {
		loaded, err = c.successor(latest)
	}
	if err != nil {
		c.rejected.Store(&rejection{latest, err})
		return err
	}
	c.current.Store(loaded)
	c.rejected.Store(nil)
	return nil
}

// successor refuses faulty files, unless there are no better ones to keep.
func (c *Files) successor(latest *source) (*credentials, error) {
	loaded, err := newCredentials(latest, c.cfg.ForPeers)
	current := c.current.Load()
	if err != nil || current == nil {
		return loaded, err
	}
	_, fault := loaded.check()
	_, currentFault := current.check()
	losesValidLeaf := current.isLeafValid() && !loaded.isLeafValid()
	if fault != nil && (currentFault == nil || losesValidLeaf) {
		return nil, fault
	}
	// A certificate and CAs that no longer fit together would cut the node off from peers that have the same CAs.
	_, mismatch := verifyPeer(loaded.chain, loaded.cas)
	_, currentMismatch := verifyPeer(current.chain, current.cas)
	if c.cfg.ForPeers && mismatch != nil && currentMismatch == nil {
		return nil, fmt.Errorf("tls-cert-file must include its intermediates and lead to one of this node's CAs: %w", mismatch)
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
	latest, err := c.readSource(func(name string) string {
		if value, changes := values[name]; changes {
			return value
		}
		return c.cfg.Setting(name)
	})
	var loaded *credentials
	if err == nil {
		loaded, err = c.successor(latest)
	}
	if err != nil {
		c.cfg.Log.Warn("CONFIG SET names TLS files that cannot be used", "error", err)
		return nil, "Unable to update TLS configuration. Check server logs."
	}
	return func() { c.current.Store(loaded) }, ""
}
