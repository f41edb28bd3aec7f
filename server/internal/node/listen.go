package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"coordd/resp"
	"coordd/server/internal/certs"
	"coordd/server/internal/settings"
)

// certCheckInterval is how often the certificate files are checked for changes.
const certCheckInterval = 2 * time.Second

// setUpTLS loads the certificates and chooses how peers authenticate.
func (n *Node) setUpTLS() (err error) {
	s := n.settings
	n.certs = certs.NewFiles(n.live.Get, s.TLSCluster == "yes" && n.opts.PeerTLS == nil, n.log)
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

// checkPorts fails early if a client port is in use.
func (n *Node) checkPorts() error {
	if n.opts.Listener != nil || n.opts.TLSListener != nil || n.opts.ClusterListener != nil {
		return nil
	}
	ln, err := n.listen()
	if err != nil {
		return err
	}
	return ln.Close()
}

// listen opens the client ports as one listener.
func (n *Node) listen() (_ net.Listener, err error) {
	s := n.settings
	var plain, secure net.Listener
	main := &plain
	if s.PlainPort() == 0 {
		main = &secure
	}
	for _, p := range []struct {
		name string
		port int
		ln   net.Listener
		into *net.Listener
	}{
		{"client port", s.PlainPort(), n.opts.Listener, &plain},
		{"client port for TLS", s.TLSPort, n.opts.TLSListener, &secure},
		{"cluster port", s.ClusterPort, n.opts.ClusterListener, main},
		{"cluster port for TLS", s.ClusterTLSPort, nil, &secure},
	} {
		ln := n.ordered(p.ln, p.into == &secure)
		if ln == nil && p.port > 0 {
			if ln, err = n.listenTCP(p.port, p.into == &secure); err != nil {
				return nil, closeAfter(fmt.Errorf("%s: %w", p.name, err), plain, secure)
			}
		}
		*p.into = mergeListeners(*p.into, ln)
	}
	if s.UnixSocket != "" && n.raft != nil { // until Raft opens, the data directory may not exist
		ln, err := n.listenUnix()
		if err != nil {
			return nil, closeAfter(fmt.Errorf("unixsocket: %w", err), plain, secure)
		}
		plain = mergeListeners(plain, ln)
	}
	if secure == nil {
		return plain, nil
	}
	return resp.WithTLS(plain, secure, n.fdBudget.handshakes, n.clientTLS, n.log), nil
}

func (n *Node) clientTLS() *tls.Config {
	if n.opts.ClientTLS != nil {
		return n.opts.ClientTLS
	}
	return n.certs.ClientConfig()
}
