package listen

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

	"coordd/internal/wait"
)

const (
	resolveInterval    = 500 * time.Millisecond
	resolveTimeout     = 15 * time.Second // allows the resolver to try a second name server
	resolveLogInterval = 30 * time.Second
)

// lookupFunc is net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// AwaitOwnNames waits until the host names in listen addresses resolve to this machine, or
// ctx ends. The name of a new Kubernetes pod is at first unknown, or has the IP address of
// the previous pod.
func AwaitOwnNames(ctx context.Context, log *slog.Logger, lookup lookupFunc, addrs ...string) error {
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
				log.Warn("waiting for this node's name to resolve to this machine; add it to DNS, or correct addr or peer-addr", "name", host, "error", err)
				logged = time.Now()
			}
			if !wait.Sleep(ctx, resolveInterval) {
				return fmt.Errorf("waiting for %s to resolve: %w", host, ctx.Err())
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
