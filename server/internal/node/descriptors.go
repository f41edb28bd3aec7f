package node

import (
	"context"
	"fmt"
	"strconv"
	"syscall"

	"coordd/server/internal/httpd"
	"coordd/server/internal/settings"
)

// File descriptors withheld from clients. Failing to open a log segment is fatal, so
// without a reserve clients could stop a node just by connecting.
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

// limitClients lowers maxclients to what there are descriptors for, as Redis does.
func (n *Node) limitClients() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("reading the open file limit: %w", err)
	}
	n.fdBudget = newFDBudget(limit.Cur, n.settings.TLSPort > 0)
	if n.settings.HTTPAddr != "" {
		n.fdBudget.clients -= httpd.MaxConns
	}
	floor := int64(minClients) // growth must not keep a node from restarting
	if !n.shards.Placed() {
		floor = n.fdBudget.clientFloor(n.shards.Map().Groups)
	}
	if floor < 1 {
		return fmt.Errorf("the open file limit of %d (ulimit -n) is too low: raise it to at least 1024", limit.Cur)
	}
	n.lowerMaxClients(floor)
	return nil
}

// allowedClients is the upper bound for maxclients. Any group may move to this node.
func (n *Node) allowedClients() int64 {
	return n.fdBudget.clients - groupDescriptors*int64(n.shards.Map().Groups)
}

// lowerMaxClients lowers maxclients to allowedClients, but not below floor.
func (n *Node) lowerMaxClients(floor int64) (lowered bool) {
	requested, allowed := n.live.Int("maxclients"), max(floor, n.allowedClients())
	if requested > allowed {
		n.log.Warn("maxclients is lowered to fit the open file limit (ulimit -n)",
			"asked", requested, "maxclients", allowed, "files", n.fdBudget.files)
		n.live.Reflect("maxclients", strconv.FormatInt(allowed, 10))
	}
	return requested > allowed
}

// reserveDescriptors withholds descriptors for new groups, until ctx ends.
func (n *Node) reserveDescriptors(ctx context.Context) {
	for {
		m := n.shards.Map()
		if n.lowerMaxClients(minClients) {
			n.wire.SetLimits(n.wireLimits())
		}
		select {
		case <-ctx.Done():
			return
		case <-m.Replaced:
		}
	}
}

// prepare validates the node-local part of a CONFIG SET.
func (n *Node) prepare(values map[string]string) (done func(), refusal string) {
	if requested, err := strconv.ParseInt(values["maxclients"], 10, 64); err == nil && requested > n.allowedClients() {
		return nil, fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", n.allowedClients())
	}
	for _, name := range settings.ClientTLSPolicy() {
		if _, set := values[name]; set && n.opts.ClientTLS != nil {
			return nil, name + " is determined by the TLS config of the embedding program"
		}
	}
	return n.certs.Prepare(values)
}
