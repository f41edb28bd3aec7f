package main

import (
	"bytes"
	"fmt"
	"net"
	"strconv"
	"strings"
)

func (s *Settings) tlsRows() []setting {
	row := func(name, form, standard, doc string) setting {
		return setting{name, "", form, standard, s.redisField(name), doc}
	}
	return []setting{
		{"tls-port", "", "PORT", "0", whole(&s.TLSPort, 0, 65535),
			"Port where clients are served that speak TLS, on the host of addr; 0 for none. With 0 as the port of addr " +
				"there is no other."},
		{"cluster-announce-tls-port", "", "PORT", "0", whole(&s.AnnounceTLSPort, 0, 65535),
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
			set:  func(text string) error { s.Secrets = lines([]byte(text)); return nil },
			show: func() string { return "" },
		},
			"The content of cluster-secret-file, as a variable or in the config file; never on the command line, " +
				"which other users of the machine can read. CONFIG GET does not show it. Default: none."},
	}
}

// lines are the lines of a text that are not empty.
func lines(text []byte) []string {
	var all []string
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 {
			all = append(all, string(line))
		}
	}
	return all
}

// completeTLS refuses what cannot be served, and what would be served to
// strangers.
func (s *Settings) completeTLS(chosen map[string]given) error {
	usesTLS := s.TLSPort > 0 || s.TLSCluster == "yes"
	origin := chosen["tls-port"]
	if s.TLSPort == 0 {
		origin = chosen["tls-cluster"]
	}
	for _, name := range []string{"tls-cert-file", "tls-key-file"} {
		if usesTLS && s.Redis[name] == "" {
			return origin.refuse("there is no TLS without a certificate: set %s", name)
		}
	}
	believes := s.Redis["tls-ca-cert-file"] != "" || s.Redis["tls-ca-cert-dir"] != ""
	switch {
	case usesTLS && !believes && s.TLSCluster == "yes":
		return chosen["tls-cluster"].refuse("nodes cannot be told from strangers without a CA: set tls-ca-cert-file or tls-ca-cert-dir")
	case usesTLS && !believes && s.Redis["tls-auth-clients"] != "no":
		return origin.refuse("clients' certificates cannot be judged without a CA: set tls-ca-cert-file or tls-ca-cert-dir, or tls-auth-clients no")
	case s.TLSPort > 0 && s.clientAddress(s.TLSPort) == s.Addr:
		return chosen["tls-port"].refuse("%d is the plain port already", s.TLSPort)
	case s.TLSPort > 0 && s.clientAddress(s.TLSPort) == s.PeerAddr:
		return chosen["tls-port"].refuse("%d is the peer port already", s.TLSPort)
	}
	return nil
}

// completeSecrets reads the cluster's secret, and refuses a peer port that
// strangers can reach without one.
func (s *Settings) completeSecrets(chosen map[string]given) error {
	inline, file := chosen["cluster-secret"], chosen["cluster-secret-file"]
	switch {
	case strings.HasPrefix(inline.from, "--"):
		return inline.refuse("other users of the machine can read the command line: put the secret into a file and name it with cluster-secret-file, or into the variable %s", envName("cluster-secret"))
	case inline.text != "" && file.text != "":
		return file.refuse("%s gives a secret too: keep one of the two", inline.from)
	case file.text != "":
		var err error
		if s.Secrets, err = readSecretLines(s.SecretFile); err != nil {
			return file.trouble(err)
		}
		if len(s.Secrets) == 0 {
			return file.refuse("%s holds no secret", s.SecretFile)
		}
	}
	if s.TLSCluster == "yes" && len(s.Secrets) > 0 {
		return chosen["tls-cluster"].refuse("nodes prove themselves by their certificates or by a secret: keep one of tls-cluster and cluster-secret")
	}
	host, _, _ := net.SplitHostPort(s.PeerAddr) // was checked when it was set
	if s.TLSCluster == "yes" || len(s.Secrets) > 0 || isLoopback(host) {
		return nil
	}
	origin, ok := chosen["peer-addr"]
	if !ok {
		origin = chosen["addr"]
	}
	return origin.refuse("other machines can reach the peer port %s, and whoever does could take part in the cluster: "+
		"set cluster-secret-file to a file with 16 random characters or more, the same on all nodes, or tls-cluster; "+
		"a node that needs no others can have peer-addr on 127.0.0.1", s.PeerAddr)
}

// isLoopback tells whether host can be reached from this machine alone. What
// another name than localhost stands for may change.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// clientAddress is the address of a port of the host that clients are served on.
func (s *Settings) clientAddress(port int) string {
	host, _, _ := net.SplitHostPort(s.Addr) // was checked when it was set
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// plainPort is the port of addr, 0 where clients must speak TLS.
func (s *Settings) plainPort() int {
	_, digits, _ := net.SplitHostPort(s.Addr)
	port, _ := strconv.Atoi(digits) // was checked when it was set
	return port
}

// mainPort is where most clients are served: those that are plain, or all.
func (s *Settings) mainPort() int {
	if port := s.plainPort(); port > 0 {
		return port
	}
	return s.TLSPort
}

// announcedTLSPort is the port that clients which speak TLS are told, or 0.
func (s *Settings) announcedTLSPort() int {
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
