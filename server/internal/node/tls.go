package node

import (
	"crypto/tls"
	"time"

	"coordd/server/internal/certs"
	"coordd/server/internal/settings"
)

// certCheckInterval is how often the certificate files are checked for changes.
const certCheckInterval = 2 * time.Second

// setUpTLS loads the certificates and chooses how peers authenticate.
func (n *Node) setUpTLS() (err error) {
	s := n.settings
	n.certs = certs.NewFiles(certs.Config{Setting: n.live.Get, ForPeers: s.TLSCluster == "yes" && n.opts.PeerTLS == nil, Log: n.log})
	if s.UsesTLSFiles() {
		if err = n.certs.Load(); err != nil {
			return err
		}
	}
	switch {
	case n.opts.PeerTLS != nil:
		if n.peerAuth, err = certs.ConfigAuth(n.opts.PeerTLS); err != nil {
			return settings.Invalidf("Config.PeerTLSConfig: %w", err)
		}
	case s.TLSCluster == "yes":
		n.peerAuth = n.certs.PeerAuth()
	case len(s.Secrets) > 0:
		if n.peerAuth, err = certs.SecretAuth(s.Secrets); err != nil {
			return settings.Invalidf("cluster secret: %w", err)
		}
	}
	return nil
}

// ReloadCertificates rereads the certificate files and logs the outcome after trigger.
func (n *Node) ReloadCertificates(trigger string) {
	if !n.settings.UsesTLSFiles() {
		n.log.Info(trigger + ": no certificates to reload")
	} else if err := n.certs.Load(); err != nil {
		n.log.Warn(trigger+": cannot reload TLS certificates, keeping the current ones", "error", err)
	} else {
		n.log.Info(trigger + ": reloaded TLS certificates")
	}
}

func (n *Node) clientTLS() *tls.Config {
	if n.opts.ClientTLS != nil {
		return n.opts.ClientTLS
	}
	return n.certs.ClientConfig()
}
