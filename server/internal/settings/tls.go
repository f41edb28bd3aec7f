package settings

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"coordd/server/internal/textfile"
)

func (s *Settings) tlsRows() []setting {
	row := func(name, syntax, defaultValue, doc string) setting {
		return setting{name, "", syntax, defaultValue, s.redisField(name), doc}
	}
	return []setting{
		{"tls-port", "", "PORT", "0", integer(&s.TLSPort, 0, 65535),
			"Port where clients are served that speak TLS, on the host of addr; 0 for none. With 0 as the port of addr " +
				"there is no other."},
		{"cluster-announce-tls-port", "", "PORT", "0", integer(&s.AnnounceTLSPort, 0, 65535),
			"Port that clients which speak TLS are told, where tls-port is not the one they can use; 0 for tls-port."},
		row("tls-cert-file", "FILE", "",
			"This node's certificate, in PEM form, and after it those between it and the CA. A changed file is noticed within "+
				"some seconds, or at once on SIGHUP or CONFIG SET of the same value. Default: none."),
		row("tls-key-file", "FILE", "",
			"The key of tls-cert-file, in PEM form and without a password. It may be the same file. Default: none."),
		row("tls-ca-cert-file", "FILE", "",
			"Certificates of the CAs that are believed, in PEM form. Default: none."),
		row("tls-ca-cert-dir", "DIR", "",
			"Folder of files like tls-ca-cert-file. Default: none."),
		row("tls-auth-clients", "yes|no|optional", "yes",
			"Whether clients must show a certificate of one of the CAs. With optional a client may do without, but not show a wrong one."),
		row("tls-protocols", "LIST", "",
			"Versions of TLS for clients: TLSv1.2, TLSv1.3, or both with a blank between them. Default: both."),
		{"tls-cluster", "", "yes|no", "no", oneOf(&s.TLSCluster, "yes", "no"),
			"With yes, nodes prove to one another that they belong together by tls-cert-file, and speak TLS. Whoever has a " +
				"certificate of one of the CAs that is not for clients alone counts as a node then: take a CA that signs nothing else. " +
				"The same on all nodes."},
		{"cluster-secret-file", "", "FILE", "", text(&s.SecretFile),
			"File with a secret that all nodes share, by which they prove to one another that they belong together, and speak TLS: " +
				"16 characters or more, at random (head -c 32 /dev/urandom | base64). Without it or tls-cluster the peer port must be " +
				"on the loopback. To replace it, restart each node with the new one in a second line of the file, then with the " +
				"new one first, then without the old one: the first is used, all are believed. A cluster that had none gets one by " +
				"stopping all nodes. Lines that start with # are comments. Default: none."},
		{"cluster-secret", "", "SECRET", "", field{
			set:  func(text string) error { s.Secrets = textfile.Lines([]byte(text)); return nil },
			show: func() string { return "" },
		},
			"The content of cluster-secret-file, as a variable or in the config file; never on the command line, " +
				"which other users of the machine can read. CONFIG GET does not show it. Default: none."},
	}
}

// completeTLS refuses what cannot be served, and what would be served to
// strangers.
func (s *Settings) completeTLS(values Values) error {
	usesTLS := s.UsesTLSFiles()
	origin := values["tls-port"]
	if s.TLSPort == 0 {
		origin = values["tls-cluster"]
	}
	for _, name := range []string{"tls-cert-file", "tls-key-file"} {
		if usesTLS && s.Redis[name] == "" {
			return origin.invalid("there is no TLS without a certificate: set %s", name)
		}
	}
	hasCA := s.Redis["tls-ca-cert-file"] != "" || s.Redis["tls-ca-cert-dir"] != ""
	switch {
	case usesTLS && !hasCA && s.TLSCluster == "yes" && !s.ExternalTLS.Peers:
		return values["tls-cluster"].invalid("nodes cannot be told from strangers without a CA: set tls-ca-cert-file or tls-ca-cert-dir")
	case usesTLS && !hasCA && s.Redis["tls-auth-clients"] != "no":
		return origin.invalid("clients' certificates cannot be judged without a CA: set tls-ca-cert-file or tls-ca-cert-dir, or tls-auth-clients no")
	case s.TLSPort > 0 && s.ClientAddress(s.TLSPort) == s.Addr:
		return values["tls-port"].invalid("%d is the plain port already", s.TLSPort)
	case s.TLSPort > 0 && s.ClientAddress(s.TLSPort) == s.PeerAddr:
		return values["tls-port"].invalid("%d is the peer port already", s.TLSPort)
	}
	return nil
}

// completeSecrets reads the cluster's secret, and refuses a peer port that
// strangers can reach without one.
func (s *Settings) completeSecrets(values Values) error {
	inline, file := values["cluster-secret"], values["cluster-secret-file"]
	switch {
	case strings.HasPrefix(inline.From, "--"):
		return inline.invalid("other users of the machine can read the command line: put the secret into a file and name it with cluster-secret-file, or into the variable %s", envName("cluster-secret"))
	case inline.Text != "" && file.Text != "":
		return file.invalid("%s gives a secret too: keep one of the two", inline.From)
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
		return values["tls-cluster"].invalid("nodes prove themselves by their certificates or by a secret: keep one of tls-cluster and cluster-secret")
	}
	host, _, _ := net.SplitHostPort(s.PeerAddr) // was checked when it was set
	if s.TLSCluster == "yes" || len(s.Secrets) > 0 || IsLoopback(host) {
		return nil
	}
	origin, ok := values["peer-addr"]
	if !ok {
		origin = values["addr"]
	}
	return origin.invalid("other machines can reach the peer port %s, and whoever does could take part in the cluster: "+
		"set cluster-secret-file to a file with 16 random characters or more, the same on all nodes, or tls-cluster; "+
		"a node that needs no others can have peer-addr on 127.0.0.1", s.PeerAddr)
}

// IsLoopback tells whether host can be reached from this machine alone. What
// another name than localhost stands for may change.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// ClientAddress is the address of a port of the host that clients are served on.
func (s *Settings) ClientAddress(port int) string {
	host, _, _ := net.SplitHostPort(s.Addr) // was checked when it was set
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// PlainPort is the port of addr, 0 where clients must speak TLS.
func (s *Settings) PlainPort() int {
	_, digits, _ := net.SplitHostPort(s.Addr)
	port, _ := strconv.Atoi(digits) // was checked when it was set
	return port
}

// MainPort is where most clients are served: those that are plain, or all.
func (s *Settings) MainPort() int {
	if port := s.PlainPort(); port > 0 {
		return port
	}
	return s.TLSPort
}

// AnnouncedTLSPort is the port that clients which speak TLS are told, or 0.
func (s *Settings) AnnouncedTLSPort() int {
	if s.TLSPort > 0 && s.AnnounceTLSPort > 0 {
		return s.AnnounceTLSPort
	}
	return s.TLSPort
}

// listenAddress is an address to listen on whose port may be 0: nowhere.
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
	return s.TLSPort > 0 && !s.ExternalTLS.Clients || s.TLSCluster == "yes" && !s.ExternalTLS.Peers
}
