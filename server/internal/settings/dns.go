package settings

import (
	"strings"
	"time"
)

// DNS configures the DNS server for pools.
type DNS struct {
	DNSAddr   string // "": no DNS port
	DNSPrefix string

	DNSMaxAnswers, DNSMaxSRVAnswers int // 0: no limit
	DNSMaxStale                     time.Duration
}

func (s *Settings) dnsRows() []setting {
	return []setting{
		{"dns-addr", "", "HOST:PORT", "", optionalListenAddress(&s.DNSAddr),
			"Address to answer DNS queries for pools on, over UDP and TCP and without authentication. Port 0 picks a free port. Default: none."},
		{"dns-prefix", "", "PREFIX", "svc:", text(&s.DNSPrefix),
			"Key prefix of the pools in database 0 that DNS shows: web.coordd is the pool PREFIXweb. Prometheus discovery lists these pools by default."},
		{"dns-max-answers", "", "N", "0", integer(&s.DNSMaxAnswers, 0, 4096),
			"Most A or AAAA records in an answer, drawn by weight; 0 for no limit. With 1, clients follow the weights although resolvers reorder records."},
		{"dns-max-srv-answers", "", "N", "0", integer(&s.DNSMaxSRVAnswers, 0, 4096),
			"The same for SRV records. BIND refuses answers with more than 100 records, but HAProxy needs them all."},
		{"dns-max-stale", "", "DURATION", "24h", duration(&s.DNSMaxStale, 0, 365*24*time.Hour),
			"How long a node that has lost the leader answers DNS queries from its own replica. After that, or always with 0, it replies SERVFAIL."},
	}
}

func (s *Settings) checkDNS(values Values) error {
	if s.DNSAddr == "" || strings.HasSuffix(s.DNSAddr, ":0") {
		return nil
	}
	if s.DNSAddr == s.HTTPAddr {
		return values["dns-addr"].invalid("%s is already the HTTP address", s.DNSAddr)
	}
	return s.checkUnused(values["dns-addr"], s.DNSAddr)
}
