package listen

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"syscall"

	"coordd/frontend/config"
	"coordd/server/internal/dns"
	"coordd/server/internal/httpd"
	"coordd/server/internal/memory"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// File descriptors withheld from clients. Writes wait until a log segment can be opened, so
// without a reserve clients could stall a node just by connecting.
const (
	reservedDescriptors = 64 + 256 + 64 // the process, unauthenticated peers, clients being evicted
	groupDescriptors    = 24 + 8*5      // per group: files with 128 MB of log, and five connections to each of eight peers
	minClients          = 128           // left to clients however many groups are added
	maxHandshakes       = 4096          // enough for the reconnects after a node fails
)

// fdBudget divides up the open file limit.
type fdBudget struct {
	files      uint64 // the limit
	handshakes int    // concurrent TLS handshakes
	clients    int64  // what clients and groups share
}

func newFDBudget(limit uint64, tls bool) fdBudget {
	const enough = 1 << 33 // above the largest maxclients
	f := fdBudget{files: limit, clients: int64(min(limit, enough)) - reservedDescriptors}
	if tls {
		f.handshakes = int(min(limit/4, maxHandshakes))
		f.clients -= int64(f.handshakes)
	}
	return f
}

// clientFloor is how many clients are admitted even if the groups' reserve does not fit. They may
// take up to half of it, since a group seldom needs all of its descriptors.
func (f fdBudget) clientFloor(groups int) int64 {
	return min(minClients, f.clients-groupDescriptors/2*int64(groups))
}

// ClientLimit lowers maxclients to what there are descriptors for, as Redis does, and to what there is memory for.
type ClientLimit struct {
	Live      *config.Settings
	Groups    *shards.Cluster
	Log       *slog.Logger
	Container int64 // see memory.ContainerLimit

	// Set by Start.
	budget fdBudget
	tls    bool
}

// Start applies the open file limit, and returns how many TLS handshakes may run at once.
func (l *ClientLimit) Start(s *settings.Settings) (handshakes int, err error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("reading the open file limit: %w", err)
	}
	l.tls = s.TLSPort > 0
	if l.budget = newFDBudget(limit.Cur, l.tls); s.HTTPAddr != "" {
		l.budget.clients -= httpd.MaxConns
	}
	if s.DNSAddr != "" {
		l.budget.clients -= dns.MaxConns
	}
	floor := int64(minClients) // growth must not keep a node from restarting
	if !l.Groups.Placed() {
		floor = l.budget.clientFloor(l.Groups.Map().Groups)
	}
	if floor < 1 {
		return 0, fmt.Errorf("the open file limit of %d (ulimit -n) is too low: raise it to at least 1024", limit.Cur)
	}
	l.FitMemory()
	l.lower(floor)
	return l.budget.handshakes, nil
}

// Allowed is the upper bound for maxclients. Any group may move to this node.
func (l *ClientLimit) Allowed() int64 {
	return l.budget.clients - groupDescriptors*int64(l.Groups.Map().Groups)
}

// lower lowers maxclients to Allowed, but not below floor.
func (l *ClientLimit) lower(floor int64) {
	if requested, allowed := l.Live.Int("maxclients"), max(floor, l.Allowed()); requested > allowed {
		l.Log.Warn("maxclients is lowered to fit the open file limit (ulimit -n)", "asked", requested, "maxclients", allowed, "files", l.budget.files)
		l.Live.Reflect("maxclients", strconv.FormatInt(allowed, 10))
	}
}

// FitMemory lowers maxclients to the connections that fit in the node's container.
func (l *ClientLimit) FitMemory() {
	if requested, fit := l.Live.Int("maxclients"), memory.MaxConnections(l.Container, l.tls); requested > fit {
		l.Log.Info("maxclients is lowered to fit the container's memory limit", "asked", requested, "maxclients", fit, "limit", l.Container)
		l.Live.Reflect("maxclients", strconv.FormatInt(fit, 10))
	}
}

// Run withholds descriptors for new groups, until ctx ends.
func (l *ClientLimit) Run(ctx context.Context) {
	for ctx.Err() == nil {
		m := l.Groups.Map()
		l.lower(minClients)
		select {
		case <-ctx.Done():
		case <-m.Replaced:
		}
	}
}
