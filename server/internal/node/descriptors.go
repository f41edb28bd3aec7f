package node

import (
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
	groupDescriptors    = 32            // per group: files and connections to eight peers
	maxHandshakes       = 4096          // enough for the reconnects after a node fails
)

// fdBudget divides up the open file limit.
type fdBudget struct {
	handshakes int   // concurrent TLS handshakes
	clients    int64 // upper bound for maxclients
}

func newFDBudget(limit uint64, groups int, tls bool) fdBudget {
	const enough = 1 << 33 // above the largest maxclients
	f := fdBudget{clients: int64(min(limit, enough)) - reservedDescriptors - groupDescriptors*int64(groups)}
	if tls {
		f.handshakes = int(min(limit/4, maxHandshakes))
		f.clients -= int64(f.handshakes)
	}
	return f
}

// limitClients lowers maxclients to what there are descriptors for, as Redis does.
func (n *Node) limitClients() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("reading the open file limit: %w", err)
	}
	n.fdBudget = newFDBudget(limit.Cur, n.shards.Map().Groups, n.settings.TLSPort > 0)
	if n.settings.HTTPAddr != "" {
		n.fdBudget.clients -= httpd.MaxConns
	}
	allowed := n.fdBudget.clients
	if allowed < 1 {
		return fmt.Errorf("the open file limit of %d (ulimit -n) is too low: raise it to at least 1024", limit.Cur)
	}
	if requested := n.live.Int("maxclients"); requested > allowed {
		n.log.Warn("maxclients is lowered to fit the open file limit (ulimit -n)",
			"asked", requested, "maxclients", allowed, "files", limit.Cur)
		n.live.Reflect("maxclients", strconv.FormatInt(allowed, 10))
	}
	return nil
}

// prepare validates the node-local part of a CONFIG SET.
func (n *Node) prepare(values map[string]string) (done func(), refusal string) {
	if requested, err := strconv.ParseInt(values["maxclients"], 10, 64); err == nil && requested > n.fdBudget.clients {
		return nil, fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", n.fdBudget.clients)
	}
	for _, name := range settings.ClientTLSPolicy() {
		if _, set := values[name]; set && n.opts.ClientTLS != nil {
			return nil, name + " is determined by the TLS config of the embedding program"
		}
	}
	return n.certs.Prepare(values)
}
