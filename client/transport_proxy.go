package client

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// net/http tells an HTTP proxy the destination of a plain request in its request line, which it builds from
// Request.Host. That is the pool's name, so the line needs the member's address spelled out.

// usesHTTPProxy reports whether base sends a request through such a proxy. HTTPS and SOCKS use tunnels instead.
func usesHTTPProxy(base *http.Transport, req *http.Request) bool {
	if base.Proxy == nil || req.URL.Scheme != "http" {
		return false
	}
	proxy, err := base.Proxy(req)
	return err == nil && proxy != nil && !strings.HasPrefix(proxy.Scheme, "socks")
}

// isProxyFor reports whether a plain request is about to be sent to another address than that of its URL.
func isProxyFor(addr string, u *url.URL) bool {
	return u.Scheme == "http" && addr != net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))
}

// spellOutHost makes the request line of a URL begin with its scheme and host.
func spellOutHost(u *url.URL) {
	if u.Opaque == "" {
		u.Opaque = "//" + u.Host + cmp.Or(u.EscapedPath(), "/")
	}
}
