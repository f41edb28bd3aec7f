package settings

// SentinelPorts are the ports that answer only as a Redis Sentinel, on the host of Addr; 0 means none.
type SentinelPorts struct {
	SentinelPort, SentinelTLSPort                   int
	AdvertiseSentinelPort, AdvertiseSentinelTLSPort int
}

func (s *Settings) sentinelPortRows() []setting {
	return []setting{
		{"sentinel-port", "", "PORT", "0", integer(&s.SentinelPort, 0, 65535),
			"Port that answers only as a Redis Sentinel, for clients that check the kind of server; 0 disables it. Other Sentinel " +
				"clients can also use the ordinary port. Set it on every node. It uses TLS if the node serves only TLS."},
		{"sentinel-tls-port", "", "PORT", "0", integer(&s.SentinelTLSPort, 0, 65535),
			"The Sentinel port for TLS clients, on a node that has both a plain port and tls-port; 0 disables it."},
		{"advertise-sentinel-port", "", "PORT", "0", integer(&s.AdvertiseSentinelPort, 0, 65535),
			"Port that the other nodes' Sentinel ports list for this one, on the host of advertise; 0 means sentinel-port."},
		{"advertise-sentinel-tls-port", "", "PORT", "0", integer(&s.AdvertiseSentinelTLSPort, 0, 65535),
			"The same as advertise-sentinel-port for clients using TLS; 0 means sentinel-tls-port."},
	}
}

func (s *Settings) sentinelPorts() extraPorts {
	return extraPorts{"sentinel", s.SentinelPort, s.SentinelTLSPort, s.AdvertiseSentinelPort, s.AdvertiseSentinelTLSPort}
}

// AdvertisedSentinelPorts returns the Sentinel ports for plain and for TLS clients; 0 means none.
func (s *Settings) AdvertisedSentinelPorts() (main, tls int) { return s.advertised(s.sentinelPorts()) }

// IsSentinelPort reports whether a connection with this local address is on a Sentinel port.
func (s *Settings) IsSentinelPort(localAddr string) bool { return s.sentinelPorts().has(localAddr) }
