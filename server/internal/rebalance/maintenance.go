package rebalance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/frontend/cluster"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
	"coordd/server/internal/topology"
)

const (
	// minIDPrefix keeps "remove 2", meant as the second node, from matching an ID by chance.
	minIDPrefix = 4
	// registrationGrace is how long Find waits for the nodes of a new cluster to register.
	registrationGrace = 3 * time.Second
	// leaveGrace is how long a node that removed itself waits for the caller to disconnect.
	leaveGrace = 5 * time.Second
)

// Maintainer drains and removes nodes. It implements cluster.Maintainer.
type Maintainer struct {
	Raft     *shards.Raft
	Topology *topology.View
	Clients  func() []*core.Client

	remover atomic.Pointer[core.Client] // the client that asked this node to remove itself
}

// Find returns the ID of the node with an address or ID prefix.
func (m *Maintainer) Find(name string) (string, error) {
	ctx, cancel := m.Raft.RequestContext()
	defer cancel()
	for began := time.Now(); ; time.Sleep(pollInterval) {
		if err := m.Raft.ReadIndex(ctx, shards.Registry); err != nil {
			return "", cluster.RefusedError{Reason: "this node cannot reach a quorum, so nothing was changed"}
		}
		addrs, complete := m.nodeAddresses()
		id, err := findNode(addrs, name)
		if err == nil || complete || time.Since(began) > min(registrationGrace, m.Raft.RequestTimeout/2) {
			return id, err
		}
	}
}

// nodeAddresses returns the addresses of all nodes by ID, and whether all have registered
// theirs. Removed nodes are included, so that a removal can be repeated.
func (m *Maintainer) nodeAddresses() (addrs map[string][]string, complete bool) {
	addrs, complete = map[string][]string{}, true
	for _, id := range m.Raft.Removed() {
		addrs[id] = nil
	}
	main := m.Topology.Build()
	scoped := m.Topology.WithClusterPorts(main)
	for _, t := range []ring.Topology{main, main.For(true), scoped, scoped.For(true)} {
		for _, node := range t.Nodes {
			addrs[node.ID] = append(addrs[node.ID], node.ClientAddr, node.PeerAddr)
		}
	}
	for _, s := range m.Raft.Servers(shards.Registry) {
		if addrs[s.ID] == nil {
			addrs[s.ID], complete = []string{s.PeerAddr}, false
		}
	}
	return addrs, complete
}

// findNode returns the one ID in addrs that starts with name or has it as an address.
func findNode(addrs map[string][]string, name string) (string, error) {
	if len(name) < minIDPrefix && !strings.Contains(name, ":") {
		return "", cluster.RefusedError{Reason: fmt.Sprintf("Unknown node %q: give HOST:PORT or at least %d characters of the id", name, minIDPrefix)}
	}
	wanted := canonicalName(name)
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(addrs)), func(id string) bool {
		return !strings.HasPrefix(id, wanted) && !slices.ContainsFunc(addrs[id], func(addr string) bool { return canonicalName(addr) == wanted })
	})
	switch len(ids) {
	case 0:
		return "", cluster.ErrUnknownNode
	case 1:
		return ids[0], nil
	}
	return "", cluster.RefusedError{Reason: fmt.Sprintf("%s is ambiguous: it matches nodes %s", name, strings.Join(ids, ", "))}
}

func canonicalName(name string) string {
	name = strings.ToLower(name)
	if port, ok := strings.CutPrefix(name, "localhost:"); ok {
		return "127.0.0.1:" + port
	}
	return name
}

// Drain moves leadership away from a node, and keeps it away.
func (m *Maintainer) Drain(id string) error { return m.change(m.Raft.Drain, id) }

// Undrain reverts Drain.
func (m *Maintainer) Undrain(id string) error { return m.change(m.Raft.Undrain, id) }

// Forget removes another node.
func (m *Maintainer) Forget(id string) error { return m.change(m.Raft.Remove, id) }

// Remove removes any node, including this one.
func (m *Maintainer) Remove(caller *core.Client, id string) error {
	if id != m.Raft.ID() {
		return m.Forget(id)
	}
	m.remover.Store(caller)
	return m.change(func(ctx context.Context, _ string) error { return m.Raft.Leave(ctx) }, id)
}

// change runs a membership change, and translates its error for package cluster.
func (m *Maintainer) change(run func(context.Context, string) error, id string) error {
	ctx, cancel := m.Raft.RequestContext()
	defer cancel()
	err := run(ctx, id)
	switch {
	case errors.Is(err, raftfsm.ErrUnknownNode):
		return cluster.ErrUnknownNode
	case errors.Is(err, raftfsm.ErrQuorumLoss), errors.Is(err, raftfsm.ErrNoEligibleLeader):
		return cluster.RefusedError{Reason: err.Error()}
	}
	return err
}

// Failover transfers the leadership of the group that Sentinel shows as the master.
func (m *Maintainer) Failover() error {
	ctx, cancel := m.Raft.RequestContext()
	defer cancel()
	return m.Raft.Transfer(ctx, uint32(m.Topology.MasterGroup()))
}

// AwaitRemover gives the client that had this node remove itself time to get the reply.
func (m *Maintainer) AwaitRemover(ctx context.Context) {
	wait.Until(ctx, leaveGrace, pollInterval, func() bool { return !slices.Contains(m.Clients(), m.remover.Load()) })
}

// RemoverID returns the ID of the connection that has asked this node to remove itself, or 0.
func (m *Maintainer) RemoverID() uint64 {
	if c := m.remover.Load(); c != nil {
		return c.ID()
	}
	return 0
}
