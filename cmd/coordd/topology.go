package main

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
func (srv *server) currentTopology() ring.Topology {
	t := &srv.topology
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := time.Now(); now.After(t.until) {
		t.value, t.until = srv.lookAround(), now.Add(topologyAge)
	}
	return t.value
}

// lookAround makes a topology of what raftfsm knows. Terms and the index of the
// meta group only grow, so their sum is an epoch: it grows when anybody is
// elected and when anybody joins or leaves.
func (srv *server) lookAround() ring.Topology {
	out := srv.glance()
	out.Ring, out.Epoch, out.Groups = srv.ring, 0, nil
	for id := 0; id <= srv.node.Groups(); id++ {
		group, status := srv.groupInfo(id)
		out.Groups = append(out.Groups, group)
		out.Epoch += status.Term
		if id == raftfsm.MetaGroup {
			out.Epoch += status.Applied
		}
	}
	return out
}

// wholeTopology is for CLUSTER: while no leader is known it has the nodes, too, that the
// registry does not name. After an outage that is empty until a majority is back, and the
// first node must not pass for the whole cluster. Where their clients connect is not known
// then, so others, who would dial them, are not told.
func (srv *server) wholeTopology() ring.Topology {
	t := srv.currentTopology()
	if t.Group(raftfsm.MetaGroup).LeaderID != "" {
		return t
	}
	nodes, removed := slices.Clone(t.Nodes), srv.node.Removed()
	for _, s := range srv.node.Group(raftfsm.MetaGroup).Status().Servers {
		if _, named := t.Node(s.ID); named || slices.Contains(removed, s.ID) {
			continue
		}
		host, _, _ := net.SplitHostPort(s.PeerAddr)
		nodes = append(nodes, ring.Node{
			ID: s.ID, ClientAddr: net.JoinHostPort(host, "0"), PeerAddr: s.PeerAddr, Silent: ring.DownAfter + time.Since(srv.started),
		})
	}
	slices.SortFunc(nodes, byID)
	t.Nodes = nodes
	return t
}

func byID(a, b ring.Node) int { return cmp.Compare(a.ID, b.ID) }

// glance is what Sentinel's events are about: the nodes, and who leads the first
// group of keys. It is cheaper than to look at all groups; its epoch is that
// group's.
func (srv *server) glance() ring.Topology {
	out := ring.Topology{Self: srv.node.ID()}
	for _, m := range srv.node.Members() {
		if m.ID != out.Self { // the registry may not know it yet, or by an old address
			out.Nodes = append(out.Nodes, ring.Node{
				ID: m.ID, ClientAddr: m.ClientAddr, TLSPort: m.TLSPort, PeerAddr: m.PeerAddr, Silent: srv.node.Silent(m.ID),
			})
		}
	}
	out.Nodes = append(out.Nodes, ring.Node{
		ID: out.Self, ClientAddr: srv.settings.Advertise, TLSPort: srv.settings.announcedTLSPort(), PeerAddr: srv.settings.PeerAdvertise,
	})
	slices.SortFunc(out.Nodes, byID)
	first, status := srv.groupInfo(1)
	out.Groups, out.Epoch = []ring.GroupInfo{first}, status.Term
	return out
}

func (srv *server) groupInfo(id int) (ring.GroupInfo, raftfsm.Status) {
	status := srv.node.Group(uint32(id)).Status()
	group := ring.GroupInfo{ID: id, LeaderID: status.Leader}
	for _, s := range status.Servers {
		if s.Voter {
			group.Voters = append(group.Voters, s.ID)
		}
	}
	return group, status
}

// lookEvery is how often a node looks whether there is something that clients of
// Sentinel should be told.
const lookEvery = 100 * time.Millisecond

// tellSentinelClients publishes Sentinel's events, until ctx ends: to each
// client with the addresses that are for its kind of connection.
func (srv *server) tellSentinelClients(ctx context.Context) {
	plain, secure := sentinel.NewWatcher(srv.settings.MasterName), sentinel.NewWatcher(srv.settings.MasterName)
	speaksPlain := func(c *commands.Client) bool { return !c.TLS() }
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for {
		now := srv.glance()
		for _, e := range plain.Look(now) {
			srv.hub.PublishHere(e.Channel, e.Payload, speaksPlain)
		}
		for _, e := range secure.Look(now.For(true)) {
			srv.hub.PublishHere(e.Channel, e.Payload, (*commands.Client).TLS)
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// faces are the commands by which clients of Redis Cluster and Redis Sentinel
// find their way.
func (srv *server) faces() ([]commands.Group, error) {
	offset := func() uint64 { return srv.node.Group(1).Status().Applied }
	forCluster, err := cluster.Groups(cluster.Config{
		Topology: srv.wholeTopology, Offset: offset,
		ScanSlot: srv.scanSlot, Forget: srv.forget,
		Started: srv.started, Now: time.Now,
	})
	if err != nil {
		return nil, err
	}
	forSentinel, err := sentinel.Groups(sentinel.Config{
		MasterName: srv.settings.MasterName,
		Topology:   srv.currentTopology, Offset: offset, Info: srv.infoPage,
		Failover: srv.failover, FailoverTimeout: srv.settings.RequestTimeout,
	})
	return append(forCluster, forSentinel...), err
}

func (srv *server) infoPage(c *commands.Client) string {
	return srv.table.Lookup("info").Conn(c, []string{"info"}).Str
}

// within is a context for a command that waits for a leader.
func (srv *server) within() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), srv.settings.RequestTimeout)
}

// scanSlot looks at the keys of a slot, as recent as any other read.
func (srv *server) scanSlot(db int, slot uint16, limit int, f func(key string)) error {
	ctx, cancel := srv.within()
	defer cancel()
	group := srv.ring.Owner(slot)
	if _, err := srv.node.Group(uint32(group)).Read(ctx); err != nil {
		return err
	}
	srv.engines[group].ScanSlot(db, slot, limit, f)
	return nil
}

func (srv *server) forget(id string) error {
	ctx, cancel := srv.within()
	defer cancel()
	err := srv.node.Remove(ctx, id)
	if errors.Is(err, raftfsm.ErrUnknownNode) {
		return cluster.ErrUnknownNode
	}
	if errors.Is(err, raftfsm.ErrQuorumLoss) {
		return cluster.RefusedError{Reason: err.Error()}
	}
	return err
}

func (srv *server) failover() error {
	ctx, cancel := srv.within()
	defer cancel()
	return srv.node.Transfer(ctx, 1)
}

// redirect says who leads a slot, nil where clients are never sent elsewhere.
func (srv *server) redirect() func(slot uint16, tls bool) string {
	if srv.settings.Redirect == "no" {
		return nil
	}
	return func(slot uint16, tls bool) string {
		t := srv.currentTopology().For(tls)
		if leader, known := t.Leader(t.Ring.Owner(slot)); known && leader.ID != t.Self {
			return leader.ClientAddr
		}
		return ""
	}
}
