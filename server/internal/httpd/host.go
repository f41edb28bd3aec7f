package httpd

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// checkHost prevents DNS rebinding, in which a web page reaches this port under its own name.
func (s *Server) checkHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := (&url.URL{Host: r.Host}).Hostname(); !hostAllowed(host, s.cfg.Hosts) {
			http.Error(w, fmt.Sprintf("the host name %q is not allowed: add it to --http-hosts", host), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// hostAllowed accepts IP addresses, localhost and the patterns: a name, "*.domain" or "*".
func hostAllowed(host string, patterns []string) bool {
	host = canonicalHost(host)
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" {
		return true
	}
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		name, wildcard := strings.CutPrefix(canonicalHost(pattern), "*")
		return host == name || wildcard && strings.HasSuffix(host, name)
	})
}

func canonicalHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }
