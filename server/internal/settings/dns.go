package settings

import "strings"

// DNS configures the DNS server for pools.
type DNS struct {
	DNSAddr   string // "": no DNS port
	DNSPrefix string
}

func (s *Settings) dnsRows() []setting {
	return []setting{
		{"dns-addr", "", "HOST:PORT", "", optionalListenAddress(&s.DNSAddr),
			"Address to answer DNS queries for pools on, over UDP and TCP and without authentication. Port 0 picks a free port. Default: none."},
		{"dns-prefix", "", "PREFIX", "svc:", text(&s.DNSPrefix),
			"Key prefix of the pools in database 0 that DNS shows: web.coordd is the pool PREFIXweb. Prometheus discovery lists these pools by default."},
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
