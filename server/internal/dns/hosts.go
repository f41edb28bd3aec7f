package dns

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"coordd/commands/state/queries"
)

// A pool of host names has SRV records, so its name cannot be a CNAME (RFC 2181, 10.1). The server
// answers with the addresses of one member instead.

const (
	maxHostTries = 3 // members of one pool
	maxHostReads = 9 // for one query, since pools may name each other
)

var errHostChain = errors.New("too many pools name each other")

// hostLookup resolves the host names for one query.
type hostLookup struct {
	server *Server
	kind   uint16 // A or AAAA
	reads  int
	stale  bool // a pool was read without a leader
}

// first returns the addresses of the first host that has any. With an error, there may be some.
func (l *hostLookup) first(ctx context.Context, hosts []string) (ips []netip.Addr, err error) {
	for _, host := range hosts {
		ips, failure := l.addresses(ctx, host)
		if len(ips) > 0 {
			return ips, nil
		}
		err = errors.Join(err, failure)
	}
	return nil, err
}

func (l *hostLookup) addresses(ctx context.Context, host string) (ips []netip.Addr, err error) {
	if l.reads++; l.reads > maxHostReads {
		return nil, errHostChain
	}
	if !strings.HasSuffix(host+".", "."+zone) {
		found, err := l.server.cfg.LookupHost(ctx, "ip", host)
		for _, ip := range found {
			if ip = ip.Unmap(); ip.Is4() == (l.kind == dns.TypeA) && !slices.Contains(ips, ip) {
				ips = append(ips, ip)
			}
		}
		return ips, err
	}
	var hosts []string
	done := make(chan error, 1)
	l.server.find(host+".", func(found *records, _ bool) {
		if found == nil {
			done <- errors.New("cannot read the pool " + host)
			return
		}
		l.stale = l.stale || found.stale
		ips, hosts = found.addresses(l.kind, queries.MaxMembers)
		done <- nil
	})
	if err := <-done; err != nil || hosts == nil {
		return ips, err
	}
	return l.first(ctx, hosts)
}
