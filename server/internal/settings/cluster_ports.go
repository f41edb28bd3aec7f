package settings

// ClusterPorts are the ports for Redis Cluster clients, on the host of Addr; 0 means none.
type ClusterPorts struct {
	ClusterPort, ClusterTLSPort                   int
	AdvertiseClusterPort, AdvertiseClusterTLSPort int
}

func (s *Settings) clusterPortRows() []setting {
	return []setting{
		{"cluster-enabled", "", "yes|no", "yes", oneOf(&s.ClusterEnabled, "yes", "no"),
			"With no, the ordinary ports answer CLUSTER, INFO and READONLY as a standalone Redis does, for programs that " +
				"switch to a Cluster client when they detect one. Replication, cluster-port and the coordd subcommands work either way."},
		{"cluster-port", "", "PORT", "0", integer(&s.ClusterPort, 0, 65535),
			"Second client port, on which SCAN, KEYS, DBSIZE and the like cover only the groups that this node leads; 0 disables " +
				"it. Cluster clients discover it by themselves. With several groups, set it on every node, or they send everything to one. It uses TLS if the " +
				"node serves only TLS. Unlike in Redis, it is not the port between nodes (see peer-addr)."},
		{"cluster-tls-port", "", "PORT", "0", integer(&s.ClusterTLSPort, 0, 65535),
			"The cluster port for TLS clients, on a node that has both a plain port and tls-port; 0 disables it."},
		{"advertise-cluster-port", "", "PORT", "0", integer(&s.AdvertiseClusterPort, 0, 65535),
			"Port that Cluster clients are told to connect to, on the host of advertise; 0 means cluster-port."},
		{"advertise-cluster-tls-port", "", "PORT", "0", integer(&s.AdvertiseClusterTLSPort, 0, 65535),
			"Port that Cluster clients using TLS are told to connect to; 0 means cluster-tls-port."},
	}
}

// Standalone reports whether the ordinary ports hide Redis Cluster. They cannot if they reply MOVED.
func (s *Settings) Standalone() bool { return s.ClusterEnabled == "no" && s.Redirect == "no" }

func (s *Settings) clusterPorts() extraPorts {
	return extraPorts{"cluster", s.ClusterPort, s.ClusterTLSPort, s.AdvertiseClusterPort, s.AdvertiseClusterTLSPort}
}

// AdvertisedClusterPorts returns what Cluster clients are told in place of the port of
// Advertise and of AnnouncedTLSPort; 0 keeps that port.
func (s *Settings) AdvertisedClusterPorts() (main, tls int) { return s.advertised(s.clusterPorts()) }

// IsClusterPort reports whether a connection with this local address is on a cluster port.
func (s *Settings) IsClusterPort(localAddr string) bool { return s.clusterPorts().has(localAddr) }
