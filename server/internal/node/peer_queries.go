package node

import (
	"context"
	"errors"
	"strings"
	"time"

	"coordd/commands/admin"
	"coordd/raftfsm"
	"coordd/ring"
)

// Names of the queries between nodes. They are on the wire and never change.
const (
	clusterPortsQuery  = "cluster-ports"
	clientListQuery    = "client-list"
	healthQuery        = "health"
	crossSlotQuery     = "cross-slot"
	pressureQuery      = "memory-pressure"
	budgetQuery        = "request-budget"
	scriptKillQuery    = "script-kill"
	registryStateQuery = "registry-state"
)

// clientListTimeout is how long CLIENT LIST waits for a node that is not yet known to be down.
const clientListTimeout = time.Second

func (n *Node) peerQueries() map[string]raftfsm.QueryHandler {
	return map[string]raftfsm.QueryHandler{
		clusterPortsQuery:  n.serveClusterPorts,
		clientListQuery:    n.serveClientList,
		frozenQuery:        n.serveFrozen,
		syncQuery:          n.serveSync,
		healthQuery:        n.serveHealth,
		crossSlotQuery:     n.serveCrossSlot,
		pressureQuery:      n.pressure.serve,
		budgetQuery:        n.budget.serve,
		scriptKillQuery:    n.scripts.serve,
		registryStateQuery: n.serveRegistryState,
	}
}

// queryPeer sends a query to one other node.
func (n *Node) queryPeer(ctx context.Context, node, name string, request []byte) ([]byte, error) {
	results := n.raft.QueryPeers(ctx, name, request, func(id string) bool { return id != node })
	if len(results) == 0 {
		return nil, raftfsm.ErrUnknownNode
	}
	return results[0].Reply, results[0].Err
}

func (n *Node) serveClientList(_ string, filter []byte) ([]byte, error) {
	reply := admin.ListClients(n.clients.All(), strings.Fields(string(filter)), time.Now())
	if reply.IsError() {
		return nil, errors.New(reply.Str)
	}
	return []byte(reply.Str), nil
}

// remoteClients implements admin.Config.RemoteClients. It leaves out nodes that do not answer.
func (n *Node) remoteClients(filter []string) string {
	if n.live.Get("client-list-scope") != "cluster" {
		return ""
	}
	ctx, cancel := context.WithTimeout(n.running, clientListTimeout)
	defer cancel()
	down := func(id string) bool { return n.raft.Silent(id) > ring.DownAfter }
	var list strings.Builder
	for _, r := range n.raft.QueryPeers(ctx, clientListQuery, []byte(strings.Join(filter, " ")), down) {
		if r.Err != nil {
			n.log.Debug("CLIENT LIST leaves out a node", "node", r.Node.ID, "error", r.Err)
			continue
		}
		for line := range strings.Lines(string(r.Reply)) {
			// IDs are per node. Negated, they cannot make CLIENT KILL ID hit a local connection.
			list.WriteString("id=-" + strings.TrimPrefix(strings.TrimSuffix(line, "\n"), "id=") + " node=" + r.Node.ID + "\n")
		}
	}
	return list.String()
}
