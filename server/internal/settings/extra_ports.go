package settings

import (
	"cmp"
	"strconv"
	"strings"
)

// extraPorts are the ports for one kind of client, beside the ordinary ones; 0 means none.
type extraPorts struct {
	kind                          string // as in the names of their settings
	main, tls                     int
	advertisedMain, advertisedTLS int
}

func (p extraPorts) has(localAddr string) bool {
	on := func(port int) bool { return port > 0 && strings.HasSuffix(localAddr, ":"+strconv.Itoa(port)) }
	return on(p.main) || on(p.tls)
}

// advertised returns the ports that plain and TLS clients are told.
func (s *Settings) advertised(p extraPorts) (main, tls int) {
	main = cmp.Or(p.advertisedMain, p.main)
	if s.PlainPort() == 0 {
		return main, main
	}
	return main, cmp.Or(p.advertisedTLS, p.tls)
}

func (s *Settings) checkExtraPorts(values Values) error {
	taken := map[string]string{s.Addr: "the client port", s.ClientAddress(s.TLSPort): "the TLS port", s.PeerAddr: "the peer port"}
	for _, ports := range []extraPorts{s.clusterPorts(), s.sentinelPorts()} {
		mainName, tlsName := ports.kind+"-port", ports.kind+"-tls-port"
		if ports.tls > 0 && (s.TLSPort == 0 || s.PlainPort() == 0) {
			return values[tlsName].invalid("requires both a plain port and tls-port: with only one of them, use %s", mainName)
		}
		for _, p := range []struct {
			name             string
			port, advertised int
		}{{mainName, ports.main, ports.advertisedMain}, {tlsName, ports.tls, ports.advertisedTLS}} {
			addr := s.ClientAddress(p.port)
			switch {
			case p.port == 0 && p.advertised > 0:
				return values["advertise-"+p.name].invalid("requires %s", p.name)
			case p.port > 0 && taken[addr] != "":
				return values[p.name].invalid("%d is already %s", p.port, taken[addr])
			}
			taken[addr] = "the " + ports.kind + " port"
		}
	}
	return nil
}
