package settings

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strconv"
)

// The kinds of port that a setting can refer to.
const (
	clientPort   = "client port"
	peerPort     = "peer port"
	sentinelPort = "Sentinel port"
)

// warnAboutPorts logs the addresses whose port this node uses for something else than their setting needs.
// They are not refused, because another host or a port mapping may use the same number.
func (s *Settings) warnAboutPorts(log *slog.Logger, values Values) {
	kinds := map[string]string{
		portOf(s.DNSAddr):               "DNS port",
		portOf(s.HTTPAddr):              "HTTP port",
		strconv.Itoa(s.SentinelPort):    sentinelPort,
		strconv.Itoa(s.SentinelTLSPort): sentinelPort,
		strconv.Itoa(s.ClusterPort):     clientPort,
		strconv.Itoa(s.ClusterTLSPort):  clientPort,
		strconv.Itoa(s.TLSPort):         clientPort,
		portOf(s.Addr):                  clientPort,
		portOf(s.PeerAddr):              peerPort,
	}
	delete(kinds, "0")
	own := map[string]string{clientPort: strconv.Itoa(s.MainPort()), peerPort: portOf(s.PeerAddr), sentinelPort: strconv.Itoa(cmp.Or(s.SentinelPort, s.SentinelTLSPort))}
	check := func(setting, wanted string, addrs ...string) {
		for _, addr := range addrs {
			kind, used := kinds[portOf(addr)]
			if used && kind != wanted && portOf(addr) != own[wanted] && values[setting].Text != "" {
				log.Warn(fmt.Sprintf("%s needs the %s, but %s is this node's %s; its %s is %s", setting, wanted, portOf(addr), kind, wanted, own[wanted]))
				return
			}
		}
	}
	check("join", peerPort, s.Join...)
	check("peer-advertise", peerPort, s.PeerAdvertise)
	check("advertise", clientPort, s.Advertise)
	check("cluster-announce-tls-port", clientPort, s.ClientAddress(s.AnnouncedTLSPort()))
	check("advertise-cluster-port", clientPort, s.ClientAddress(s.AdvertiseClusterPort))
	check("advertise-cluster-tls-port", clientPort, s.ClientAddress(s.AdvertiseClusterTLSPort))
	check("advertise-sentinel-port", sentinelPort, s.ClientAddress(s.AdvertiseSentinelPort))
	check("advertise-sentinel-tls-port", sentinelPort, s.ClientAddress(s.AdvertiseSentinelTLSPort))
}

// portOf returns "" for an address that is not set.
func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
