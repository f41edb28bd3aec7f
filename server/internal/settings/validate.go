package settings

import (
	"net"
	"slices"
	"strings"

	"coordd/server/internal/textfile"
)

// PeerPortOffset lies between the client port and the peer port where the
// latter is not given: Redis Cluster's convention for its bus.
const PeerPortOffset = 10000

// complete works out the settings that follow from others, and refuses those
// that contradict one another. chosen tells where each value came from.
func (s *Settings) complete(values Values) error {
	for _, step := range []func(Values) error{
		s.completeAddr,
		s.completePeerAddr,
		s.completeTLS,
		s.completeAdvertise,
		s.completeBootstrap,
		s.completePassword,
		s.completeSecrets,
		s.checkTimeouts,
	} {
		if err := step(values); err != nil {
			return err
		}
	}
	return nil
}

func (s *Settings) completeAddr(values Values) error {
	if s.MainPort() == 0 {
		return values["addr"].invalid("with port 0 clients are served at tls-port alone: set it")
	}
	return nil
}

func (s *Settings) completePeerAddr(values Values) error {
	if s.PeerAddr == "" {
		main := s.ClientAddress(s.MainPort())
		if s.MainPort()+PeerPortOffset > 65535 {
			return values["addr"].invalid("%s leaves no room for a peer port %d above it: set peer-addr too", main, PeerPortOffset)
		}
		s.PeerAddr = s.ClientAddress(s.MainPort() + PeerPortOffset)
	}
	if s.PeerAddr == s.Addr {
		return values["peer-addr"].invalid("%s is the client address already", s.PeerAddr)
	}
	return nil
}

func (s *Settings) completeAdvertise(values Values) error {
	var missing []string
	from := values["addr"]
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
		return from.invalid("a node can listen on every address of its machine, but others must be told one to dial: set %s to HOST:PORT",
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
		return values["bootstrap-expect"].invalid("a node that founds a cluster alone cannot join another: leave out bootstrap-expect or join")
	case s.BootstrapExpect == 0 && len(s.Join) == 0:
		s.BootstrapExpect = 1
	case s.BootstrapExpect == 0 && !others:
		return values["join"].invalid("%s is this node itself: name another node of the cluster", s.PeerAdvertise)
	}
	return nil
}

// completePassword reads the password file. The two ways to give a password
// exclude one another, so that nobody believes in the wrong one.
func (s *Settings) completePassword(values Values) error {
	if s.RequirepassFile == "" {
		return nil
	}
	origin := values["requirepass-file"]
	if other, both := values["requirepass"]; both {
		return origin.invalid("%s gives a password too: keep one of the two", other.From)
	}
	content, err := textfile.Read(s.RequirepassFile)
	if err != nil {
		return origin.wrap(err)
	}
	passwords := strings.FieldsFunc(string(content), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(passwords) > 1 {
		passwords = slices.DeleteFunc(passwords, func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	if len(passwords) != 1 {
		return origin.invalid("the file does not hold one line with a password")
	}
	s.Requirepass = passwords[0]
	return nil
}

func (s *Settings) checkTimeouts(values Values) error {
	if s.ElectionTimeout < s.HeartbeatTimeout {
		return values["election-timeout"].invalid("%v is less than heartbeat-timeout, which is %v", s.ElectionTimeout, s.HeartbeatTimeout)
	}
	return nil
}
