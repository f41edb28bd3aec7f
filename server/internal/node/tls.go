package node

import (
	"crypto/tls"
	"maps"
	"slices"
	"time"

	"coordd/server/internal/certs"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// certCheckInterval is how often the certificate files are checked for changes.
const certCheckInterval = 2 * time.Second

// setUpTLS loads the certificates and chooses how peers authenticate.
func (n *Node) setUpTLS() (err error) {
	s := n.settings
	cfg := certs.Config{Setting: n.live.Get, Running: n.running, Log: n.log}
	if s.TLSCluster == "yes" && n.opts.PeerTLS == nil {
		cfg.Peers = n.otherPeerAddrs
	}
	n.certs = certs.NewFiles(cfg)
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

// otherPeerAddrs returns the peer addresses of the other nodes. A node that they refuse may have an
// empty registry, so it also uses its Raft configuration, and the join setting if it has none.
func (n *Node) otherPeerAddrs() []string {
	byID := map[string]string{}
	if n.wired.Load() {
		for _, server := range n.raft.Servers(shards.Registry) {
			byID[server.ID] = server.PeerAddr
		}
		for _, member := range n.raft.Members() {
			byID[member.ID] = member.PeerAddr
		}
	}
	if len(byID) == 0 {
		return slices.DeleteFunc(slices.Clone(n.settings.Join), func(addr string) bool { return addr == n.settings.PeerAdvertise })
	}
	delete(byID, n.raft.ID())
	return slices.Collect(maps.Values(byID))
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
