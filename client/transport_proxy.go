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

// httpProxy returns such a proxy if base sends a request through one, or else nil. HTTPS and SOCKS use tunnels instead.
func httpProxy(base *http.Transport, req *http.Request) *url.URL {
	if base.Proxy == nil || req.URL.Scheme != "http" {
		return nil
	}
	proxy, err := base.Proxy(req)
	if err != nil || proxy == nil || strings.HasPrefix(proxy.Scheme, "socks") {
		return nil
	}
	return proxy
}

// isDefaultProxy reports whether addr is the HTTP proxy that http.DefaultTransport has for a request.
// An address alone does not tell such a proxy from a SOCKS proxy.
func isDefaultProxy(addr string, req *http.Request) bool {
	standard, ok := http.DefaultTransport.(*http.Transport)
	if !ok {
		return false
	}
	proxy := httpProxy(standard, req)
	if proxy == nil {
		return false
	}
	port := "80"
	if proxy.Scheme == "https" {
		port = "443"
	}
	return addr == net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), port))
}

// spellOutHost makes the request line of a URL begin with its scheme and host.
func spellOutHost(u *url.URL) {
	if u.Opaque == "" {
		u.Opaque = "//" + u.Host + cmp.Or(u.EscapedPath(), "/")
	}
}
