package settings

import (
	"fmt"
	"regexp"
	"strings"
)

// HTTP configures the port for probes, metrics and the dashboard.
type HTTP struct {
	HTTPAddr    string // "": no HTTP port
	HTTPHosts   []string
	HTTPTLS     string // "yes" or "no", like the two below
	MetricsAuth string
	Pprof       string
}

func (s *Settings) httpRows() []setting {
	return []setting{
		{"http-addr", "", "HOST:PORT", "", optionalListenAddress(&s.HTTPAddr),
			"Address to serve the dashboard, /metrics, /livez and /readyz on. Port 0 picks a free port. Default: none."},
		{"http-tls", "", "yes|no", "no", oneOf(&s.HTTPTLS, "yes", "no"),
			"Serve HTTPS on http-addr, with tls-cert-file. tls-auth-clients applies to the pages that need credentials."},
		{"http-hosts", "", "NAME,...", "", hostPatterns(&s.HTTPHosts),
			"Host names under which the dashboard is served, besides IP addresses, localhost and this node's advertised names. " +
				"*.example.com matches subdomains and * any name. Probes and /metrics accept any name. Default: none."},
		{"metrics-auth", "", "yes|no", "no", oneOf(&s.MetricsAuth, "yes", "no"),
			"Serve /metrics only to users who may run INFO, with HTTP Basic authentication."},
		{"pprof", "", "yes|no", "no", oneOf(&s.Pprof, "yes", "no"),
			"Serve Go profiles under /debug/pprof/ on http-addr, to administrators: users who may run CONFIG SET."},
	}
}

func optionalListenAddress(p *string) field {
	f := listenAddress(p)
	return field{
		set: func(text string) error {
			if text == "" {
				return nil
			}
			return f.set(text)
		},
		show: f.show,
	}
}

var hostPattern = regexp.MustCompile(`^(\*|(\*\.)?[\w-]+(\.[\w-]+)*\.?)$`)

func hostPatterns(p *[]string) field {
	return field{
		set: func(text string) error {
			*p = strings.Fields(strings.ReplaceAll(text, ",", " "))
			for _, host := range *p {
				if !hostPattern.MatchString(host) {
					return fmt.Errorf("%q is not a host name without scheme or port, *.DOMAIN or *", host)
				}
			}
			return nil
		},
		show: func() string { return strings.Join(*p, ",") },
	}
}

func (s *Settings) checkHTTP(values Values) error {
	switch {
	case s.HTTPAddr == "" && s.HTTPTLS == "yes":
		return values["http-tls"].invalid("requires http-addr")
	case s.HTTPAddr == "" && s.Pprof == "yes":
		return values["pprof"].invalid("requires http-addr")
	case strings.HasSuffix(s.HTTPAddr, ":0"):
		return nil
	}
	return s.checkUnused(values["http-addr"], s.HTTPAddr)
}

// checkUnused refuses an address on which the node serves peers or clients.
func (s *Settings) checkUnused(origin Value, addr string) error {
	switch addr {
	case s.PeerAddr:
		return origin.invalid("%s is already the peer address", addr)
	case s.Addr, s.ClientAddress(s.TLSPort), s.ClientAddress(s.ClusterPort), s.ClientAddress(s.ClusterTLSPort),
		s.ClientAddress(s.SentinelPort), s.ClientAddress(s.SentinelTLSPort):
		return origin.invalid("%s is already a client address", addr)
	}
	return nil
}
