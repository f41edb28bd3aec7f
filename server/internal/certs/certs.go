// Package certs loads TLS certificates and sets up mutual TLS between nodes.
//
// Each reload creates a new TLS configuration, so a resumed session cannot outlive its CA.
//
// A certificate's health rests on two facts: the dates and links of its chain (chain.go), and the
// result of real handshakes with the other nodes (probe.go). The node's own CAs do not tell what
// the others trust.
package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
)

// Files holds the certificates that the tls-* settings name. It is safe for concurrent
// use.
type Files struct {
	cfg      Config
	current  atomic.Pointer[credentials] // nil until Load
	rejected atomic.Pointer[rejection]   // nil unless the latest files are unusable
	verdict  atomic.Pointer[error]       // the problem that the latest handshakes with peers showed; nil until the first

	// Only Refresh uses these.
	monitor peerMonitor
	warned  *credentials // whose present fault has been logged
}

// Config is what Files needs from its node.
type Config struct {
	// Setting returns the current value of a tls-* setting.
	Setting func(name string) string
	// Peers returns the peer addresses of the other nodes. It is nil unless the files authenticate peers.
	Peers func() []string
	// Running is cancelled when the node stops, and ends the handshakes with peers.
	Running context.Context
	Log     *slog.Logger
}

// rejection is why some files are not in use.
type rejection struct {
	stamp string
	err   error
}

// NewFiles returns Files that have not been loaded yet.
func NewFiles(cfg Config) *Files { return &Files{cfg: cfg} }

// Refresh reloads the files if any has changed, asks the peers whether they accept the certificate
// in use, and logs a new fault. It must not be called concurrently with itself.
func (c *Files) Refresh() {
	c.reloadIfChanged()
	current := c.current.Load()
	if current.forPeers {
		problem := c.monitor.check(c.cfg.Running, current, c.cfg.Peers())
		c.verdict.Store(&problem)
	}
	if _, err := c.checkInUse(current); err == nil {
		c.warned = nil
	} else if current != c.warned {
		c.cfg.Log.Error("new TLS connections may fail because of a certificate problem", "error", err)
		c.warned = current
	}
}

// reloadIfChanged logs unusable files once, and tries them each time, since their permissions, the
// time or a peer may be all that is wrong.
func (c *Files) reloadIfChanged() {
	stamp := stampFiles(c.cfg.Setting)
	if stamp == c.current.Load().stamp {
		c.rejected.Store(nil)
		return
	}
	earlier := c.rejected.Load()
	if err := c.Load(); err == nil {
		c.cfg.Log.Info("TLS files changed: certificates reloaded")
	} else if earlier == nil || earlier.stamp != stamp {
		c.cfg.Log.Warn("the changed TLS files cannot be used, keeping the current certificates", "error", err)
	}
}

// Load reads all files and uses them from now on.
func (c *Files) Load() error {
	stamp := stampFiles(c.cfg.Setting)
	loaded, err := c.loadSuccessor(c.cfg.Setting)
	if err != nil {
		c.rejected.Store(&rejection{stamp, err})
		return err
	}
	c.use(loaded)
	c.rejected.Store(nil)
	return nil
}

func (c *Files) use(loaded *credentials) {
	c.current.Store(loaded)
	for _, reason := range loaded.skipped {
		c.cfg.Log.Warn("an entry of the TLS files is not used", "error", reason)
	}
}

// loadSuccessor refuses faulty files, unless there are no better ones to keep.
func (c *Files) loadSuccessor(setting func(name string) string) (*credentials, error) {
	loaded, err := loadCredentials(c.cfg.Peers != nil, setting)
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
	if loaded.forPeers {
		if err := c.checkWithPeers(loaded, current); err != nil {
			return nil, err
		}
	}
	return loaded, nil
}

// checkWithPeers keeps a node from being cut off by a certificate and CAs that no longer fit together.
// Only the peers can show that such files work. Files that fit are not put to them: when all nodes
// change their CA at once, each would wait for the others.
func (c *Files) checkWithPeers(loaded, current *credentials) error {
	mismatch := loaded.verifyAsPeer()
	if mismatch == nil || current.verifyAsPeer() != nil {
		return nil
	}
	if probePeers(c.cfg.Running, loaded, c.cfg.Peers()).allSucceeded() {
		return nil
	}
	return fmt.Errorf("tls-cert-file must include its intermediates and lead to a trusted CA, or else work with every other node: %w", mismatch)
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
		return c.cfg.Setting(name)
	})
	if err != nil {
		c.cfg.Log.Warn("CONFIG SET names TLS files that cannot be used", "error", err)
		return nil, "Unable to update TLS configuration. Check server logs."
	}
	return func() { c.use(loaded) }, ""
}
