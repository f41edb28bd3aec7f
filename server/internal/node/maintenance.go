package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/cluster"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/store"
)

const (
	// minIDPrefix keeps "remove 2", meant as the second node, from matching an ID by chance.
	minIDPrefix = 4
	// registrationGrace is how long Find waits for the nodes of a new cluster to register.
	registrationGrace = 3 * time.Second
	// leaveGrace is how long a node that removed itself waits for the caller to disconnect.
	leaveGrace = 5 * time.Second

	maintenancePoll = 20 * time.Millisecond
)

// maintainer implements cluster.Maintainer.
type maintainer struct{ *Node }

func (m maintainer) Find(name string) (string, error) {
	ctx, cancel := m.requestContext()
	defer cancel()
	for began := time.Now(); ; time.Sleep(maintenancePoll) {
		if _, err := m.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx); err != nil {
			return "", cluster.RefusedError{Reason: "this node cannot reach a quorum, so nothing was changed"}
		}
		addrs, complete := m.nodeAddresses()
		id, err := findNode(addrs, name)
		if err == nil || complete || time.Since(began) > min(registrationGrace, m.settings.RequestTimeout/2) {
			return id, err
		}
	}
}

// nodeAddresses returns the addresses of all nodes by ID, and whether all have registered
// theirs. Removed nodes are included, so that a removal can be repeated.
func (n *Node) nodeAddresses() (addrs map[string][]string, complete bool) {
	addrs, complete = map[string][]string{}, true
	for _, id := range n.raft.Removed() {
		addrs[id] = nil
	}
	main := n.buildTopology()
	scoped := n.withClusterPorts(main)
	for _, t := range []ring.Topology{main, main.For(true), scoped, scoped.For(true)} {
		for _, node := range t.Nodes {
			addrs[node.ID] = append(addrs[node.ID], node.ClientAddr, node.PeerAddr)
		}
	}
	for _, s := range n.raft.Group(raftfsm.MetaGroup).Status().Servers {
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

func (m maintainer) Drain(id string) error   { return m.setDrained(m.raft.Drain, id) }
func (m maintainer) Undrain(id string) error { return m.setDrained(m.raft.Undrain, id) }

func (m maintainer) setDrained(change func(context.Context, string) error, id string) error {
	if err := m.requireFeatureVersion(store.FeatureV2); err != nil {
		return cluster.RefusedError{Reason: "draining " + err.Error()}
	}
	ctx, cancel := m.requestContext()
	defer cancel()
	return membershipError(change(ctx, id))
}

func (m maintainer) Remove(caller *commands.Client, id string) error {
	if id != m.raft.ID() {
		return m.forget(id)
	}
	m.remover.Store(caller)
	ctx, cancel := m.requestContext()
	defer cancel()
	return membershipError(m.raft.Leave(ctx))
}

// awaitRemover gives the client that had this node remove itself time to get the reply.
func (n *Node) awaitRemover(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveGrace)
	defer cancel()
	for ctx.Err() == nil && slices.Contains(n.clients.All(), n.remover.Load()) {
		time.Sleep(maintenancePoll)
	}
}

// membershipError translates the errors of raftfsm into those of package cluster.
func membershipError(err error) error {
	switch {
	case errors.Is(err, raftfsm.ErrUnknownNode):
		return cluster.ErrUnknownNode
	case errors.Is(err, raftfsm.ErrQuorumLoss), errors.Is(err, raftfsm.ErrNoEligibleLeader):
		return cluster.RefusedError{Reason: err.Error()}
	}
	return err
}
