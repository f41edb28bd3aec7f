package node

import (
	"fmt"
	"net"
	"strconv"

	"coordd/server/internal/dns"
	"coordd/server/internal/hostport"
	"coordd/server/internal/metrics"
)

// startDNS opens dns-addr, if it is set.
func (n *Node) startDNS() (err error) {
	s, replicas := n.settings, dns.NewReplicas(n.raft, n.settings.DNSPrefix, n.settings.DNSMaxStale)
	if s.DNSAddr == "" {
		return nil
	}
	self, _ := hostport.Parse(n.reachable(s.DNSAddr, 1)) // only the host is used
	if n.dns, err = dns.Start(dns.Config{
		Addr: s.DNSAddr, Prefix: s.DNSPrefix, Self: self, MaxAddresses: s.DNSMaxAnswers, MaxServices: s.DNSMaxSRVAnswers,
		Read: replicas.Read, LookupHost: net.DefaultResolver.LookupNetIP, Log: n.log,
	}); err != nil {
		return fmt.Errorf("DNS port: %w", err)
	}
	host, _, _ := net.SplitHostPort(s.DNSAddr) // already validated
	n.live.Reflect("dns-addr", net.JoinHostPort(host, strconv.Itoa(n.dns.Port())))
	if n.http.server != nil {
		n.http.metrics.Add(func(s *metrics.Scrape) {
			n.dns.Replies(func(code string, count uint64) { s.Counter("dns_replies_total", "DNS replies.", count, "code", code) })
			s.Counter("dns_dropped_total", "Packets on the DNS port that were not queries.", n.dns.Dropped.Load())
			s.Counter("dns_stale_reads_total", "Reads for DNS from the local replica for lack of a leader.", replicas.Stale.Load())
		})
	}
	return nil
}

// DNSAddr returns a HOST:PORT that reaches the DNS port, or "" if there is none.
func (n *Node) DNSAddr() string {
	if n.dns == nil {
		return ""
	}
	return n.reachable(n.settings.DNSAddr, n.dns.Port())
}
