package node

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/cluster"
	"coordd/commands/sentinel"
	"coordd/raftfsm"
	"coordd/ring"
)

// topologyAge is how long a topology is shown to all who ask. When a leader is
// lost, every client asks at once, and to look into every group costs some time.
const topologyAge = 20 * time.Millisecond

// topology keeps the newest ring.Topology that was made.
type topology struct {
	mu    sync.Mutex // guards all below
	value ring.Topology
	until time.Time
}

// currentTopology is the cluster as this node sees it, topologyAge old at the most.
func (n *Node) currentTopology() ring.Topology {
	t := &n.topology
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := time.Now(); now.After(t.until) {
		t.value, t.until = n.buildTopology(), now.Add(topologyAge)
	}
	return t.value
}

// buildTopology makes a topology of what raftfsm knows. Terms and the index of the
// meta group only grow, so their sum is an epoch: it grows when anybody is
// elected and when anybody joins or leaves.
func (n *Node) buildTopology() ring.Topology {
	out := n.sentinelTopology()
	out.Ring, out.Epoch, out.Groups = n.ring, 0, nil
	for id := 0; id <= n.raft.Groups(); id++ {
		group, status := n.groupInfo(id)
		out.Groups = append(out.Groups, group)
		out.Epoch += status.Term
		if id == raftfsm.MetaGroup {
			out.Epoch += status.Applied
		}
	}
	return out
}

// clusterTopology is for CLUSTER: while no leader is known it has the nodes, too, that the
// registry does not name. After an outage that is empty until a majority is back, and the
// first node must not pass for the whole cluster. Where their clients connect is not known
// then, so others, who would dial them, are not told.
func (n *Node) clusterTopology() ring.Topology {
	t := n.currentTopology()
	if t.Group(raftfsm.MetaGroup).LeaderID != "" {
		return t
	}
	nodes, removed := slices.Clone(t.Nodes), n.raft.Removed()
	for _, s := range n.raft.Group(raftfsm.MetaGroup).Status().Servers {
		if _, named := t.Node(s.ID); named || slices.Contains(removed, s.ID) {
			continue
		}
		host, _, _ := net.SplitHostPort(s.PeerAddr)
		nodes = append(nodes, ring.Node{
			ID: s.ID, ClientAddr: net.JoinHostPort(host, "0"), PeerAddr: s.PeerAddr, Silent: ring.DownAfter + time.Since(n.started),
		})
	}
	slices.SortFunc(nodes, byID)
	t.Nodes = nodes
	return t
}

func byID(a, b ring.Node) int { return cmp.Compare(a.ID, b.ID) }

// sentinelTopology is what Sentinel's events are about: the nodes, and who leads the first
// group of keys. It is cheaper than to look at all groups; its epoch is that
// group's.
func (n *Node) sentinelTopology() ring.Topology {
	out := ring.Topology{Self: n.raft.ID()}
	for _, m := range n.raft.Members() {
		if m.ID != out.Self { // the registry may not know it yet, or by an old address
			out.Nodes = append(out.Nodes, ring.Node{
				ID: m.ID, ClientAddr: m.ClientAddr, TLSPort: m.TLSPort, PeerAddr: m.PeerAddr, Silent: n.raft.Silent(m.ID),
			})
		}
	}
	out.Nodes = append(out.Nodes, ring.Node{
		ID: out.Self, ClientAddr: n.settings.Advertise, TLSPort: n.settings.AnnouncedTLSPort(), PeerAddr: n.settings.PeerAdvertise,
	})
	slices.SortFunc(out.Nodes, byID)
	first, status := n.groupInfo(1)
	out.Groups, out.Epoch = []ring.GroupInfo{first}, status.Term
	return out
}

func (n *Node) groupInfo(id int) (ring.GroupInfo, raftfsm.Status) {
	status := n.raft.Group(uint32(id)).Status()
	group := ring.GroupInfo{ID: id, LeaderID: status.Leader}
	for _, s := range status.Servers {
		if s.Voter {
			group.Voters = append(group.Voters, s.ID)
		}
	}
	return group, status
}

// sentinelInterval is how often a node looks whether there is something that clients of
// Sentinel should be told.
const sentinelInterval = 100 * time.Millisecond

// publishSentinelEvents publishes Sentinel's events, until ctx ends: to each
// client with the addresses that are for its kind of connection.
func (n *Node) publishSentinelEvents(ctx context.Context) {
	plain, secure := sentinel.NewWatcher(n.settings.MasterName), sentinel.NewWatcher(n.settings.MasterName)
	speaksPlain := func(c *commands.Client) bool { return !c.TLS() }
	t := time.NewTicker(sentinelInterval)
	defer t.Stop()
	for {
		now := n.sentinelTopology()
		for _, e := range plain.Look(now) {
			n.hub.PublishHere(e.Channel, e.Payload, speaksPlain)
		}
		for _, e := range secure.Look(now.For(true)) {
			n.hub.PublishHere(e.Channel, e.Payload, (*commands.Client).TLS)
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// discoveryCommands are the commands by which clients of Redis Cluster and Redis Sentinel
// find their way.
func (n *Node) discoveryCommands() ([]commands.Group, error) {
	offset := func() uint64 { return n.raft.Group(1).Status().Applied }
	forCluster, err := cluster.Groups(cluster.Config{
		Topology: n.clusterTopology, Offset: offset,
		ScanSlot: n.scanSlot, Forget: n.forget,
		Started: n.started, Now: time.Now,
	})
	if err != nil {
		return nil, err
	}
	forSentinel, err := sentinel.Groups(sentinel.Config{
		MasterName: n.settings.MasterName,
		Topology:   n.currentTopology, Offset: offset, Info: n.infoPage,
		Failover: n.failover, FailoverTimeout: n.settings.RequestTimeout,
	})
	return append(forCluster, forSentinel...), err
}

func (n *Node) infoPage(c *commands.Client) string {
	return n.table.Lookup("info").Conn(c, []string{"info"}).Str
}

// requestContext is a context for a command that waits for a leader.
func (n *Node) requestContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), n.settings.RequestTimeout)
}

// scanSlot looks at the keys of a slot, as recent as any other read.
func (n *Node) scanSlot(db int, slot uint16, limit int, f func(key string)) error {
	ctx, cancel := n.requestContext()
	defer cancel()
	group := n.ring.Owner(slot)
	if _, err := n.raft.Group(uint32(group)).Read(ctx); err != nil {
		return err
	}
	n.engines[group].ScanSlot(db, slot, limit, f)
	return nil
}

func (n *Node) forget(id string) error {
	ctx, cancel := n.requestContext()
	defer cancel()
	err := n.raft.Remove(ctx, id)
	if errors.Is(err, raftfsm.ErrUnknownNode) {
		return cluster.ErrUnknownNode
	}
	if errors.Is(err, raftfsm.ErrQuorumLoss) {
		return cluster.RefusedError{Reason: err.Error()}
	}
	return err
}

func (n *Node) failover() error {
	ctx, cancel := n.requestContext()
	defer cancel()
	return n.raft.Transfer(ctx, 1)
}

// redirect says who leads a slot, nil where clients are never sent elsewhere.
func (n *Node) redirect() func(slot uint16, tls bool) string {
	if n.settings.Redirect == "no" {
		return nil
	}
	return func(slot uint16, tls bool) string {
		t := n.currentTopology().For(tls)
		if leader, known := t.Leader(t.Ring.Owner(slot)); known && leader.ID != t.Self {
			return leader.ClientAddr
		}
		return ""
	}
}
