package settings

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"coordd/internal/textfile"
)

// PeerPortOffset is the default distance from client port to peer port, as in Redis
// Cluster.
const PeerPortOffset = 10000

// complete fills in derived settings and rejects conflicting ones.
func (s *Settings) complete(values Values) error {
	for _, step := range []func(Values) error{
		s.completeAddr,
		s.completePeerAddr,
		s.checkHTTP,
		s.checkDNS,
		s.completeTLS,
		s.checkExtraPorts,
		s.completeAdvertise,
		s.completePortless,
		s.completeBootstrap,
		s.completePassword,
		s.completeSecrets,
		s.completeTimeouts,
	} {
		if err := step(values); err != nil {
			return err
		}
	}
	return nil
}

func (s *Settings) completeAddr(values Values) error {
	if s.MainPort() == 0 && !values["addr"].disabled {
		return values["addr"].invalid("port 0 disables the plain port, so tls-port is required")
	}
	return nil
}

func (s *Settings) completePeerAddr(values Values) error {
	if s.PeerAddr == "" && s.NoClientPort() {
		s.PeerAddr = noPort
		return nil
	}
	if s.PeerAddr == "" {
		main := s.ClientAddress(s.MainPort())
		if s.MainPort()+PeerPortOffset > 65535 {
			return values["addr"].invalid("%s is too high for a peer port %d above it: set peer-addr too", main, PeerPortOffset)
		}
		host, _, _ := net.SplitHostPort(s.Addr) // already validated
		s.PeerAddr = net.JoinHostPort(values.DefaultPeerHost(host), strconv.Itoa(s.MainPort()+PeerPortOffset))
	}
	if s.PeerAddr == s.Addr {
		return values["peer-addr"].invalid("%s is already the client address", s.PeerAddr)
	}
	return nil
}

func (s *Settings) completeAdvertise(values Values) error {
	var missing []string
	from := values["addr"]
	if s.Advertise == "" && listensEverywhere(s.Addr) && values.single() {
		s.Advertise, s.AdvertiseLocal = net.JoinHostPort(loopbackHost, strconv.Itoa(s.MainPort())), true
	}
	if s.Advertise == "" {
		if listensEverywhere(s.Addr) {
			missing = append(missing, "advertise")
		}
		s.Advertise = s.ClientAddress(s.MainPort())
	}
	if s.PeerAdvertise == "" {
		if listensEverywhere(s.PeerAddr) {
			missing = append(missing, "peer-advertise")
			if g, ok := values["peer-addr"]; ok && len(missing) == 1 {
				from = g
			}
		}
		s.PeerAdvertise = s.PeerAddr
	}
	if len(missing) > 0 {
		return from.invalid("a wildcard address cannot be advertised: set %s to HOST:PORT",
			strings.Join(missing, " and "))
	}
	return nil
}

func listensEverywhere(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && isWildcard(host)
}

func (s *Settings) completeBootstrap(values Values) error {
	others := slices.ContainsFunc(s.Join, func(addr string) bool { return addr != s.PeerAdvertise })
	switch {
	case s.BootstrapExpect > 1 && !others:
		return values["bootstrap-expect"].invalid("%d nodes cannot find one another: set join to their peer addresses", s.BootstrapExpect)
	case s.BootstrapExpect == 1 && others:
		return values["bootstrap-expect"].invalid("a node cannot both bootstrap alone and join a cluster: remove bootstrap-expect or join")
	case s.BootstrapExpect == 0 && len(s.Join) == 0:
		s.BootstrapExpect = 1
	case s.BootstrapExpect == 0 && !others:
		return values["join"].invalid("%s is this node itself: name another node of the cluster", s.PeerAdvertise)
	}
	return nil
}

// completePassword reads requirepass-file, which cannot be combined with requirepass.
func (s *Settings) completePassword(values Values) error {
	if s.RequirepassFile == "" {
		return nil
	}
	origin := values["requirepass-file"]
	if other, both := values["requirepass"]; both {
		return origin.invalid("%s also sets a password: use only one", other.From)
	}
	password, err := textfile.ReadPassword(s.RequirepassFile)
	if errors.Is(err, textfile.ErrNotOneLine) {
		return origin.invalid("%w", err)
	}
	if err != nil {
		return origin.wrap(err)
	}
	s.Requirepass = password
	return nil
}

func (s *Settings) completeTimeouts(values Values) error {
	if values["election-timeout"].From == defaultOf("election-timeout") {
		s.ElectionTimeout = max(s.ElectionTimeout, s.HeartbeatTimeout)
	}
	if s.ElectionTimeout < s.HeartbeatTimeout {
		return values["election-timeout"].invalid("%v is less than heartbeat-timeout, which is %v", s.ElectionTimeout, s.HeartbeatTimeout)
	}
	return nil
}
