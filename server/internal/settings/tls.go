package settings

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"coordd/frontend/config"
	"coordd/internal/textfile"
)

func (s *Settings) tlsRows() []setting {
	return slices.Concat([]setting{
		{"tls-port", "", "PORT", "0", integer(&s.TLSPort, 0, 65535),
			"Port for TLS clients, on the host of addr; 0 disables it. To serve only TLS, set the port of addr to 0."},
		{"cluster-announce-tls-port", "", "PORT", "0", integer(&s.AnnounceTLSPort, 0, 65535),
			"TLS port that clients are told to connect to; 0 means tls-port."},
	}, s.runtimeRows(config.TLS), []setting{
		{"tls-cluster", "", "yes|no", "no", oneOf(&s.TLSCluster, "yes", "no"),
			"Use mutual TLS between nodes, with tls-cert-file. Any server certificate from a trusted CA is accepted as a node, so use " +
				"a dedicated CA. Use the same value on all nodes."},
		{"cluster-secret-file", "", "FILE", "", text(&s.SecretFile),
			"File with a shared secret that authenticates and encrypts peer connections. Use at least 16 random characters (head -c " +
				"32 /dev/urandom | base64). The first secret is presented and all are accepted; lines that start with # are comments. To " +
				"rotate, do three rolling restarts: add the new secret, move it first, remove the old one. Adding a secret to a cluster " +
				"without one requires stopping all nodes. Default: none."},
		{"cluster-secret", "", "SECRET", "", field{
			set:  func(text string) error { s.Secrets = textfile.Lines([]byte(text)); return nil },
			show: func() string { return "" },
		},
			"The cluster secret itself, from the environment or config file. It is rejected on the command line, which other local " +
				"users can read, and hidden from CONFIG GET. Default: none."},
	})
}

// completeTLS checks that TLS has a certificate, a CA and a port of its own.
func (s *Settings) completeTLS(values Values) error {
	usesTLS := s.UsesTLSFiles()
	origin := values["tls-port"]
	if s.TLSPort == 0 {
		origin = values["tls-cluster"]
		if s.HTTPTLS == "yes" {
			origin = values["http-tls"]
		}
	}
	for _, name := range []string{"tls-cert-file", "tls-key-file"} {
		if usesTLS && s.Runtime[name] == "" {
			return origin.invalid("TLS requires a certificate and key: set %s", name)
		}
	}
	hasCA := s.Runtime["tls-ca-cert-file"] != "" || s.Runtime["tls-ca-cert-dir"] != ""
	switch {
	case usesTLS && !hasCA && s.TLSCluster == "yes" && !s.ExternalTLS.Peers:
		return values["tls-cluster"].invalid("verifying peer certificates requires a CA: set tls-ca-cert-file or tls-ca-cert-dir")
	case usesTLS && !hasCA && s.Runtime["tls-auth-clients"] != "no":
		return origin.invalid("verifying client certificates requires a CA: set tls-ca-cert-file or tls-ca-cert-dir, or tls-auth-clients no")
	case s.TLSPort > 0 && s.ClientAddress(s.TLSPort) == s.Addr:
		return values["tls-port"].invalid("%d is already the plain port", s.TLSPort)
	case s.TLSPort > 0 && s.ClientAddress(s.TLSPort) == s.PeerAddr:
		return values["tls-port"].invalid("%d is already the peer port", s.TLSPort)
	}
	return nil
}

// completeSecrets reads the cluster secret and requires authentication on a non-loopback
// peer port.
func (s *Settings) completeSecrets(values Values) error {
	inline, file := values["cluster-secret"], values["cluster-secret-file"]
	switch {
	case strings.HasPrefix(inline.From, "--"):
		return inline.invalid("other users of the machine can read the command line: use cluster-secret-file or the environment variable %s", envName("cluster-secret"))
	case inline.Text != "" && file.Text != "":
		return file.invalid("%s also sets a secret: use only one", inline.From)
	case file.Text != "":
		var err error
		if s.Secrets, err = readSecretLines(s.SecretFile); err != nil {
			return file.wrap(err)
		}
		if len(s.Secrets) == 0 {
			return file.invalid("%s holds no secret", s.SecretFile)
		}
	}
	if s.TLSCluster == "yes" && len(s.Secrets) > 0 {
		return values["tls-cluster"].invalid("cannot be combined with a cluster secret: use only one")
	}
	host, _, _ := net.SplitHostPort(s.PeerAddr) // already validated
	if s.TLSCluster == "yes" || len(s.Secrets) > 0 || IsLoopback(host) {
		return nil
	}
	origin, ok := values["peer-addr"]
	if !ok {
		origin = values["addr"]
	}
	return origin.invalid("other machines can reach the peer port %s and join without authentication: "+
		"set cluster-secret-file to a file with 16 random characters or more, the same on all nodes, or tls-cluster; "+
		"for a single node, put peer-addr on 127.0.0.1", s.PeerAddr)
}

// IsLoopback reports whether host is localhost or a loopback IP. It resolves no names.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// ClientAddress joins the host of addr with port.
func (s *Settings) ClientAddress(port int) string {
	host, _, _ := net.SplitHostPort(s.Addr) // already validated
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// PlainPort is the port of addr, 0 where clients must speak TLS.
func (s *Settings) PlainPort() int {
	_, digits, _ := net.SplitHostPort(s.Addr)
	port, _ := strconv.Atoi(digits) // already validated
	return port
}

// MainPort is the plain port, or the TLS port if there is none.
func (s *Settings) MainPort() int {
	if port := s.PlainPort(); port > 0 {
		return port
	}
	return s.TLSPort
}

// AnnouncedTLSPort is the TLS port advertised to clients, or 0.
func (s *Settings) AnnouncedTLSPort() int {
	if s.TLSPort > 0 && s.AnnounceTLSPort > 0 {
		return s.AnnounceTLSPort
	}
	return s.TLSPort
}

// listenAddress is an address that also accepts port 0, meaning disabled.
func listenAddress(p *string) field {
	f := address(p, mayBeWildcard)
	return field{
		set: func(text string) error {
			host, none := strings.CutSuffix(text, ":0")
			if !none {
				return f.set(text)
			}
			if _, _, err := splitAddress(host + ":1"); err != nil {
				return fmt.Errorf("%q is not HOST:PORT", text)
			}
			*p = text
			return nil
		},
		show: f.show,
	}
}

// ExternalTLS tells which ports get a tls.Config from the embedding program and so need no files.
type ExternalTLS struct{ Clients, Peers bool }

// UsesTLSFiles reports whether a port takes its certificate from tls-cert-file.
func (s *Settings) UsesTLSFiles() bool {
	return (s.TLSPort > 0 || s.HTTPTLS == "yes") && !s.ExternalTLS.Clients || s.TLSCluster == "yes" && !s.ExternalTLS.Peers
}

// ClientTLSPolicy names the settings that an embedding program's client TLS config replaces.
func ClientTLSPolicy() []string { return []string{"tls-auth-clients", "tls-protocols"} }
