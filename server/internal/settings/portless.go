package settings

import (
	"cmp"
	"net"
)

// noPort is the address of a port that is not opened.
const noPort = loopbackHost + ":0"

// DisableClientPort leaves only in-process clients. It refuses the settings that would open
// or advertise a way in for others.
func (v Values) DisableClientPort(from string) error {
	for _, name := range []string{"addr", "advertise", "tls-port", "cluster-port", "cluster-tls-port", "sentinel-port", "sentinel-tls-port", "unixsocket"} {
		if cmp.Or(v[name].Text, "0") != "0" {
			return Invalidf("%s conflicts with %s: set only one", from, v[name].From)
		}
	}
	v["addr"] = Value{Text: noPort, From: from, disabled: true}
	return nil
}

// NoClientPort reports whether DisableClientPort was called.
func (s *Settings) NoClientPort() bool { return s.MainPort() == 0 }

// NoPorts reports whether the node has no peer port either, because peer-addr is not set.
func (s *Settings) NoPorts() bool { return s.PeerAddr == noPort }

// completePortless advertises port 0, by which other nodes know not to send clients here.
func (s *Settings) completePortless(Values) error {
	if s.NoClientPort() {
		host, _, _ := net.SplitHostPort(s.PeerAdvertise) // already validated
		s.Advertise, s.Redirect = net.JoinHostPort(host, "0"), "no"
	}
	return nil
}
