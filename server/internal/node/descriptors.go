package node

import (
	"fmt"
	"strconv"
	"syscall"
)

// Descriptors that clients never get. The log goes on in a new file now and then, and a
// snapshot makes some: a node that gets none for them must end, so clients could end it
// by doing no more than connecting.
const (
	ownDescriptors   = 64 + 256 + 64 // the process's own; strangers at the peer port; clients that make room for others
	groupDescriptors = 32            // of each group: its files, and connections with eight others
	maxHandshakes    = 4096          // of clients that come at once, as they do when a node was lost
)

// fdBudget is how the files that the process may open are shared out.
type fdBudget struct {
	handshakes int   // connections that do not speak TLS yet
	clients    int64 // the largest maxclients that there can be
}

func newFDBudget(limit uint64, groups int, tls bool) fdBudget {
	const enough = 1 << 33 // for as many as maxclients can be
	f := fdBudget{clients: int64(min(limit, enough)) - ownDescriptors - groupDescriptors*int64(groups)}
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
		return fmt.Errorf("the limit of open files: %w", err)
	}
	n.fdBudget = newFDBudget(limit.Cur, n.groups, n.settings.TLSPort > 0)
	allowed := n.fdBudget.clients
	if allowed < 1 {
		return fmt.Errorf("the process may open %d files (ulimit -n): that is too few for a node, allow it 1024 or more", limit.Cur)
	}
	if requested := n.live.Int("maxclients"); requested > allowed {
		n.log.Warn("maxclients is lowered, since the process may not open more files (ulimit -n)",
			"asked", requested, "maxclients", allowed, "files", limit.Cur)
		n.live.Reflect("maxclients", strconv.FormatInt(allowed, 10))
	}
	return nil
}

// prepare judges what a CONFIG SET is to change on this node, with Redis's words.
func (n *Node) prepare(values map[string]string) (done func(), refusal string) {
	if requested, err := strconv.ParseInt(values["maxclients"], 10, 64); err == nil && requested > n.fdBudget.clients {
		return nil, fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", n.fdBudget.clients)
	}
	return n.certs.Prepare(values)
}
