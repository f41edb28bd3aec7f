package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	resolveInterval    = 500 * time.Millisecond
	resolveTimeout     = 15 * time.Second // allows the resolver to try a second name server
	resolveLogInterval = 30 * time.Second
)

// lookupFunc is net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// awaitOwnNames waits until the host names in listen addresses resolve to this machine, or
// ctx ends. The name of a new Kubernetes pod is at first unknown, or has the IP address of
// the previous pod.
func awaitOwnNames(ctx context.Context, log *slog.Logger, lookup lookupFunc, addrs ...string) error {
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr) // already validated
		if _, err := netip.ParseAddr(host); err == nil || host == "" {
			continue
		}
		for logged := (time.Time{}); ; {
			err := checkOwnName(ctx, lookup, host)
			if err == nil {
				break
			}
			if ctx.Err() == nil && time.Since(logged) >= resolveLogInterval {
				log.Warn("waiting for this node's name to resolve", "name", host, "error", err)
				logged = time.Now()
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("waiting for %s to resolve: %w", host, ctx.Err())
			case <-time.After(resolveInterval):
			}
		}
	}
	return nil
}

func checkOwnName(ctx context.Context, lookup lookupFunc, host string) error {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	ips, err := lookup(ctx, "ip", host)
	if err != nil {
		return err
	}
	// Like net.Listen, take the first IPv4 address if there is one.
	ip := ips[max(0, slices.IndexFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() }))].Unmap()
	ln, err := net.Listen("tcp", netip.AddrPortFrom(ip, 0).String())
	switch {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("it resolves to %s, which is not an address of this machine", ip)
	case err != nil:
		return nil // waiting will not help; opening the real port reports it
	}
	return ln.Close()
}

// awaitListenNames is awaitOwnNames for the ports that the node opens itself. Advertised
// names are left out, because they may resolve only on other machines.
func (n *Node) awaitListenNames() error {
	var addrs []string
	if n.opts.Listener == nil && n.opts.TLSListener == nil {
		addrs = append(addrs, n.settings.Addr)
	}
	if n.opts.PeerListener == nil {
		addrs = append(addrs, n.settings.PeerAddr)
	}
	return awaitOwnNames(n.running, n.log, net.DefaultResolver.LookupNetIP, addrs...)
}
