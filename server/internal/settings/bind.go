package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Sockets holds Redis's ways to say where clients connect.
type Sockets struct {
	Bind           string // as written; "" leaves the host of Addr
	UnixSocket     string
	UnixSocketPerm fs.FileMode // 0: by the umask
}

// BindHost is one address to serve clients on.
type BindHost struct {
	Network, Host string // for net.Listen
	Optional      bool   // skip it if the machine has no such address
}

func (s *Settings) socketRows() []setting {
	return []setting{
		{"port", "", "PORT", "", field{set: integer(new(int), 0, math.MaxUint16).set, show: func() string { return strconv.Itoa(s.PlainPort()) }},
			"Replaces the port of addr, as in Redis. Default: the port of addr."},
		{"bind", "", "HOST ...", "", field{set: s.setBind, show: func() string { return s.Bind }},
			"Replaces the host of addr with one or more addresses, as in Redis. * is all of IPv4, ::* all of IPv6, and a leading - " +
				"marks an address that may be unavailable. Default: the host of addr."},
		{"unixsocket", "", "FILE", "", text(&s.UnixSocket),
			"Unix socket to serve clients on, besides TCP. A relative path starts at dir. Default: none."},
		{"unixsocketperm", "", "MODE", "0", field{set: s.setSocketMode, show: func() string { return fmt.Sprintf("%o", uint32(s.UnixSocketPerm)) }},
			"Permissions of unixsocket in octal, such as 770; 0 leaves them to the umask."},
	}
}

func (s *Settings) setBind(text string) error {
	s.Bind = text
	_, err := parseBind(text)
	return err
}

func (s *Settings) setSocketMode(text string) error {
	mode, err := strconv.ParseUint(text, 8, 9)
	if err != nil {
		return fmt.Errorf("%q is not an octal mode from 0 to 777", text)
	}
	s.UnixSocketPerm = fs.FileMode(mode)
	return nil
}

// parseBind returns the hosts of a bind directive, starting with the best one to advertise.
func parseBind(text string) (hosts []BindHost, err error) {
	for _, word := range strings.Fields(text) {
		h := BindHost{Network: "tcp"}
		h.Host, h.Optional = strings.CutPrefix(word, "-")
		h.Host = cmp.Or(map[string]string{"*": "0.0.0.0", "::*": "::"}[h.Host], h.Host)
		switch ip, err := netip.ParseAddr(h.Host); {
		case ip.Unmap().Is4():
			h.Network = "tcp4"
		case err == nil:
			h.Network = "tcp6"
		case name(new(string)).set(h.Host) != nil:
			return nil, fmt.Errorf("%q is not an IP address or host name; separate addresses with spaces, and give no port", word)
		}
		if !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
		}
	}
	if len(hosts) == 0 {
		return nil, errors.New("at least one address is required")
	}
	slices.SortStableFunc(hosts, func(a, b BindHost) int { return a.rank() - b.rank() })
	return hosts, nil
}

// rank is lower for a host that more clients can rely on.
func (h BindHost) rank() int {
	switch {
	case h.Optional:
		return 2
	case IsLoopback(h.Host):
		return 1
	}
	return 0
}

// BindHosts returns the addresses on which each client port listens.
func (s *Settings) BindHosts() []BindHost {
	if hosts, err := parseBind(s.Bind); err == nil {
		return hosts
	}
	host, _, _ := net.SplitHostPort(s.Addr) // already validated
	return []BindHost{{Network: "tcp", Host: host}}
}

// foldAddress writes bind and port into addr. It leaves invalid values for Parse to report.
func (v Values) foldAddress() {
	host, port, err := net.SplitHostPort(cmp.Or(v["addr"].Text, DefaultAddr))
	if err != nil {
		return
	}
	from := ""
	if n, err := strconv.Atoi(v["port"].Text); err == nil && n >= 0 && n <= math.MaxUint16 {
		port, from = strconv.Itoa(n), v["port"].From
	}
	if hosts, err := parseBind(v["bind"].Text); err == nil {
		host, from = hosts[0].Host, cmp.Or(from, v["bind"].From)
	}
	if from != "" {
		v["addr"] = Value{Text: net.JoinHostPort(host, port), From: from}
	}
}

// defaultRedisPeerAddr gives a single node that has bind, port or a wildcard addr a peer
// port that works with any bind and port, and needs no secret.
func (s *Settings) defaultRedisPeerAddr(values Values) {
	_, hasPort := values["port"]
	if s.HasPeerSettings || !hasPort && s.Bind == "" && !listensEverywhere(s.Addr) {
		return
	}
	host, port := s.BindHosts()[0].Host, s.MainPort()+PeerPortOffset
	if !IsLoopback(host) {
		host = "127.0.0.1"
	}
	if port > math.MaxUint16 {
		port -= 4 * PeerPortOffset // below the ephemeral range, from which such client ports come
	}
	s.PeerAddr = net.JoinHostPort(host, strconv.Itoa(port))
}
