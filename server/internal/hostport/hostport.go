// Package hostport reads pool members as network addresses, for DNS and Prometheus discovery.
package hostport

import (
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"coordd/commands/state/queries"
)

// Address is an IP address or a host name, with an optional port.
type Address struct {
	IP   netip.Addr
	Name string // in lower case, without a final dot; "" if IP is valid
	Port uint16 // 0: none
}

var hostName = regexp.MustCompile(`^(\w[\w-]{0,62}\.)*\w[\w-]{0,62}$`)

const maxNameLen = 253

// Parse accepts HOST, HOST:PORT and URLs. Those for HTTP and HTTPS have a default port.
func Parse(member string) (a Address, ok bool) {
	if len(member) > queries.MaxAddressLen {
		return a, false
	}
	host, port := split(member)
	if port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return a, false
		}
		a.Port = uint16(n)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		a.IP = ip.Unmap()
		return a, ip.Zone() == ""
	}
	host = strings.TrimSuffix(host, ".")
	a.Name = strings.ToLower(host)
	numeric := strings.Trim(host, "0123456789.") == "" // a mistyped IP address
	return a, !numeric && len(host) <= maxNameLen && hostName.MatchString(host)
}

func split(member string) (host, port string) {
	if !strings.Contains(member, "://") {
		if host, port, err := net.SplitHostPort(member); err == nil {
			return host, port
		}
		if strings.HasPrefix(member, "[") && strings.HasSuffix(member, "]") {
			return member[1 : len(member)-1], ""
		}
		return member, ""
	}
	switch u, err := url.Parse(member); {
	case err != nil:
		return "", ""
	case u.Port() == "" && u.Scheme == "http":
		return u.Hostname(), "80"
	case u.Port() == "" && u.Scheme == "https":
		return u.Hostname(), "443"
	default:
		return u.Hostname(), u.Port()
	}
}

// String returns HOST or HOST:PORT, with brackets around an IPv6 address.
func (a Address) String() string {
	host := a.Name
	if a.IP.Is6() {
		host = "[" + a.IP.String() + "]"
	} else if a.IP.Is4() {
		host = a.IP.String()
	}
	if a.Port == 0 {
		return host
	}
	return host + ":" + strconv.Itoa(int(a.Port))
}
