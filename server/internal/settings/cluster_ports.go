package settings

import "cmp"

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
				"it. Cluster clients discover it by themselves. Set it on every node if there are several groups. It uses TLS if the " +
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

func (s *Settings) checkClusterPorts(values Values) error {
	if s.ClusterTLSPort > 0 && (s.TLSPort == 0 || s.PlainPort() == 0) {
		return values["cluster-tls-port"].invalid("requires both a plain port and tls-port: with only one of them, use cluster-port")
	}
	taken := map[string]string{s.Addr: "the client port", s.ClientAddress(s.TLSPort): "the TLS port", s.PeerAddr: "the peer port"}
	for _, p := range []struct {
		name             string
		port, advertised int
	}{{"cluster-port", s.ClusterPort, s.AdvertiseClusterPort}, {"cluster-tls-port", s.ClusterTLSPort, s.AdvertiseClusterTLSPort}} {
		addr := s.ClientAddress(p.port)
		switch {
		case p.port == 0 && p.advertised > 0:
			return values["advertise-"+p.name].invalid("requires %s", p.name)
		case p.port > 0 && taken[addr] != "":
			return values[p.name].invalid("%d is already %s", p.port, taken[addr])
		}
		taken[addr] = "the cluster port"
	}
	return nil
}

// AdvertisedClusterPorts returns what Cluster clients are told in place of the port of
// Advertise and of AnnouncedTLSPort; 0 keeps that port.
func (s *Settings) AdvertisedClusterPorts() (main, tls int) {
	main = cmp.Or(s.AdvertiseClusterPort, s.ClusterPort)
	if s.PlainPort() == 0 {
		return main, main
	}
	return main, cmp.Or(s.AdvertiseClusterTLSPort, s.ClusterTLSPort)
}
