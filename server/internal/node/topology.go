package node

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/cluster"
	"coordd/commands/sentinel"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/reshard"
)

// topologyAge is how long a topology is cached. After a failover all clients ask at once.
const topologyAge = 20 * time.Millisecond

// topology caches a ring.Topology and values derived from the registry.
type topology struct {
	owners  atomic.Pointer[slotOwners]
	reshard atomic.Pointer[reshard.Plan] // nil if there never was one

	lastMaster atomic.Value // a string; see ring.Topology.LastMaster

	mu    sync.Mutex // guards all below
	value ring.Topology
	until time.Time
}

// currentTopology returns this node's view of the cluster, at most topologyAge old.
func (n *Node) currentTopology() ring.Topology {
	t := &n.topology
	t.mu.Lock()
	defer t.mu.Unlock()
	// A client whose write just succeeded must not be told that there is no leader.
	leaderless := slices.ContainsFunc(t.value.Groups, func(g ring.GroupInfo) bool { return g.LeaderID == "" })
	if now := time.Now(); leaderless || now.After(t.until) || t.value.Ring != n.shards.Map().Ring {
		t.value, t.until = n.buildTopology(), now.Add(topologyAge)
	}
	return t.value
}

// electionWait is how long discovery waits for an election or a leadership transfer.
const electionWait = 500 * time.Millisecond

// afterElections returns view's topology after a short wait for the leaders of the data groups
// up to highest. Clients would take a brief election for an outage.
func afterElections(view func() ring.Topology, highest int) ring.Topology {
	for began := time.Now(); ; time.Sleep(topologyAge) {
		t := view()
		electing := func(g ring.GroupInfo) bool { return g.LeaderID == "" && g.ID <= highest && t.HearsMajority(g.ID) }
		if !slices.ContainsFunc(t.Groups[firstGroup:], electing) || time.Since(began) > electionWait {
			return t
		}
	}
}

// buildTopology computes the epoch as the sum of all terms and the meta group's index, so
// that it grows with every election, membership change and slot move.
func (n *Node) buildTopology() ring.Topology {
	out := ring.Topology{Self: n.raft.ID(), AnyHost: n.settings.AdvertiseLocal, Ring: n.shards.Map().Ring}
	out.Epoch = n.raft.Group(raftfsm.MetaGroup).KnownIndex(out.Self)
	for id := 0; id <= n.raft.Groups(); id++ {
		_, term := n.raft.Route(uint32(id)).Leader()
		if out.Epoch += term; id <= out.Ring.Groups() {
			out.Groups = append(out.Groups, n.groupInfo(id))
		}
	}
	out.Nodes = n.knownNodes(out.Group(raftfsm.MetaGroup).LeaderID)
	if leader := out.Group(firstGroup).LeaderID; leader != "" {
		n.topology.lastMaster.Store(leader)
	}
	out.LastMaster, _ = n.topology.lastMaster.Load().(string)
	return out
}

// clusterTopology is the view for CLUSTER commands. After a full outage the registry is
// empty until a quorum returns, so without a leader it adds the nodes of the Raft
// configuration that the address book lacks too. Their client ports are unknown, which is
// why other views omit them.
func (n *Node) clusterTopology() ring.Topology {
	t := n.withClusterPorts(afterElections(n.currentTopology, ring.MaxGroups))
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

// knownNodes returns the cluster's nodes in the order of their IDs. While the meta group has no
// leader, the address book completes the registry.
func (n *Node) knownNodes(metaLeader string) []ring.Node {
	self, members := n.raft.ID(), n.raft.Members()
	if metaLeader == "" {
		members = n.addrs.recall(members, n.configuredNodes())
	}
	nodes := []ring.Node{{ID: self, ClientAddr: n.settings.Advertise, TLSPort: n.settings.AnnouncedTLSPort(), PeerAddr: n.settings.PeerAdvertise}}
	for _, m := range members {
		if m.ID != self { // the registry may not know it yet, or by an old address
			nodes = append(nodes, ring.Node{
				ID: m.ID, ClientAddr: m.ClientAddr, TLSPort: m.TLSPort, PeerAddr: m.PeerAddr, Silent: n.raft.Silent(m.ID),
			})
		}
	}
	slices.SortFunc(nodes, byID)
	return nodes
}

// configuredNodes returns the IDs in the meta group's Raft configuration, less the removed ones.
func (n *Node) configuredNodes() []string {
	removed := n.raft.Removed()
	return slices.DeleteFunc(n.nodeIDs(), func(id string) bool { return slices.Contains(removed, id) })
}

// saveMembers updates the address book, unless the registry may be older than it.
func (n *Node) saveMembers() {
	if members := n.raft.Members(); len(members) > 0 && n.raft.Route(raftfsm.MetaGroup).Ready() {
		n.addrs.update(members, n.log)
	}
}

// groupInfo describes a group, which need not be hosted or even exist.
func (n *Node) groupInfo(id int) ring.GroupInfo {
	group, route := ring.GroupInfo{ID: id}, n.raft.Route(uint32(id))
	if route == nil {
		return group
	}
	group.LeaderID, _ = route.Leader()
	for _, s := range route.Servers() {
		if s.Voter {
			group.Voters = append(group.Voters, s.ID)
		}
	}
	return group
}

// discoveryCommands returns the CLUSTER and SENTINEL commands.
func (n *Node) discoveryCommands() ([]commands.Group, error) {
	offset := func() uint64 { return n.nodeOffset(n.raft.ID()) }
	forCluster, err := cluster.Groups(cluster.Config{
		Topology: n.clusterTopology, Offset: offset, NodeOffset: n.nodeOffset, Status: n.healthJSON,
		ScanSlot: n.scanSlot, CountSlot: n.countSlot, Forget: n.forget, Maintainer: maintainer{n}, Placer: placer{n}, Resharder: resharder{n},
		Started: n.started, Now: time.Now, OnDiscovery: n.hintClusterPort, Lost: n.isLost, Standalone: standaloneClients(&n.settings),
		PerMaster: n.ownClusterPorts() != clusterPorts{} || n.settings.Redirect == "yes",
	})
	if err != nil {
		return nil, err
	}
	n.sentinel = newSentinelEvents(n.settings.MasterName, func() ring.Topology { return n.withMasterGroup(n.buildTopology()) }, n.hub.PublishHere)
	forSentinel, err := sentinel.Groups(sentinel.Config{
		MasterName: n.settings.MasterName,
		Topology:   func() ring.Topology { return afterElections(n.sentinel.observe, firstGroup) }, Offset: offset, Info: n.infoPage,
		NodeOffset: n.nodeOffset, Drained: func(id string) bool { return n.raft.IsDrained(id) },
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

func (n *Node) forget(id string) error {
	ctx, cancel := n.requestContext()
	defer cancel()
	return membershipError(n.raft.Remove(ctx, id))
}

func (n *Node) failover() error {
	ctx, cancel := n.requestContext()
	defer cancel()
	return n.raft.Transfer(ctx, uint32(n.masterGroup()))
}

// redirect returns the function that finds a slot's MOVED target, or nil if redirects are
// off.
func (n *Node) redirect() func(slot uint16, tls bool) string {
	if n.settings.Redirect == "no" {
		return nil
	}
	return func(slot uint16, tls bool) string { return n.remoteLeader(n.shards.Map().Owner(slot), tls) }
}
