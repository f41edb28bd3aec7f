package raftfsm

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// Settings of raft that nobody needs to turn.
const (
	commitTimeout = 50 * time.Millisecond // how long followers may not know of a commit when nothing follows; reads do not wait for it (read.go, nudge)
	never         = 24 * time.Hour        // raft's own snapshot timer: ours decide (snapshots.go)
	noElection    = 10000 * never         // the election timeout of a replica that abstains (standby.go)
)

// openGroups starts raft for group 0 and the hosted data groups, as node.json stood when it
// began: a founder may repeat itself meanwhile. Of new groups a first voter writes the
// first configuration.
func (n *Node) openGroups(nf storage.NodeFile) error {
	if n.cfg.Reads == ReadLease && n.start > 1 {
		// A lease may rest on a word from this node that it has forgotten.
		time.Sleep(n.cfg.HeartbeatTimeout)
	}
	n.growRoutes(nf.Groups)
	if nf.PlacedGroups > 0 {
		n.NotePlacement(nf.PlacedGroups)
	}
	var opened []*Group
	for id := range uint32(nf.AllGroups() + 1) {
		if !nf.Hosts(id) {
			continue
		}
		g, err := n.openGroup(id, nf)
		if err != nil {
			return errors.Join(append([]error{err}, closeAll(opened)...)...)
		}
		g.standby.Store(id != MetaGroup && nf.PlacedGroups > 0 && !g.votes())
		opened = append(opened, g)
	}
	if err := n.journal.DropUnclaimed(); err != nil {
		return errors.Join(append([]error{err}, closeAll(opened)...)...)
	}
	for _, g := range slices.Backward(opened) { // the meta group last: it shows that the node has started
		g.route.replica.Store(g)
	}
	for _, g := range opened {
		g.run()
	}
	return nil
}

func (n *Node) newGroup(id uint32, nf storage.NodeFile) *Group {
	g := &Group{
		ID: id, node: n,
		route: n.Route(id), floor: nf.Replicas[id].Floor,
		deadline: make(chan struct{}, 1), wantSnap: make(chan struct{}, 1), kick: make(chan struct{}, 1),
		committed: make(chan struct{}, 1), notices: make(chan readMark, 1),
		clock: clock{source: n.cfg.clock}, surveyed: make(chan struct{}, 1),
		closed:  make(chan struct{}),
		origins: map[string]*peer.Frames{},
	}
	g.direct = peer.NewCaller(n.link, n.identity)
	g.questions = newRounds(g.closed, g.askLeaderFor)
	var machine Machine = n.registry
	if id != MetaGroup {
		machine = n.cfg.NewMachine(id, nf.Groups)
	}
	g.fsm = newFSM(g, machine)
	return g
}

func (n *Node) openStorage(id uint32, mustExist bool) (*storage.Log, *storage.SnapshotStore, error) {
	return storage.Open(n.folder.GroupPath(id), storage.Config{
		Kind: n.cfg.RaftLog, MustExist: mustExist, Logger: n.hclog, Fatal: n.fatal, SnapshotEntries: uint64(n.cfg.SnapshotEntries),
		Journal: n.journal, Group: id,
	})
}

func (n *Node) openGroup(id uint32, nf storage.NodeFile) (_ *Group, err error) {
	g := n.newGroup(id, nf)
	stable := n.stable.Group(id, n.fatal)
	stable.BeforeWrite = n.cfg.beforeVoteWrite
	logs, snaps, err := n.openStorage(id, nf.Founded)
	if err != nil {
		return nil, err
	}
	g.logs, g.snaps = logs, snaps
	logs.OnWrite = func(began time.Time) {
		g.pipelining.sync.add(time.Since(began))
		g.stats.timed(OpFsync, began)
	}
	if n.cfg.breakLog != nil {
		logs.Backend = n.cfg.breakLog(id, logs.Backend)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, g.logs.Close())
		}
	}()
	found, err := storage.Verify(logs, snaps, stable, validateEntry)
	if err != nil {
		return nil, err
	}
	if id == MetaGroup { // before raft says a word for this node
		if err := n.checkPeers(found.Members); err != nil {
			return nil, err
		}
		if err := n.cleanUnhosted(nf); err != nil {
			return nil, err
		}
	}
	if err := n.checkReached(id, found); err != nil {
		return nil, err
	}
	if err := found.Repair(logs, snaps, stable); err != nil {
		return nil, err
	}
	if found.Term < found.LastTerm {
		n.log.Warn("raised the stored term to that of the log", "group", id, "from", found.Term, "to", found.LastTerm)
	}
	for _, b := range found.Broken {
		n.log.Warn("moved a damaged snapshot aside; the log covers its contents", "snapshot", b.Path, "error", b.Reason())
	}
	if g.replayEnd = found.Last; found.Last > found.Snapshot {
		g.traceReplay(found.Last)
	}
	g.trans = g.newTransport()
	founders := nf.Voters
	if nf.Founded {
		founders = nil
	}
	if err := g.openRaft(stable, found, founders); err != nil {
		return nil, errors.Join(err, g.trans.Close())
	}
	return g, nil
}

// openRaft starts the group's raft on what was found on disk.
func (g *Group) openRaft(stable storage.Stable, found storage.State, founders []Member) error {
	conf := g.node.raftConfig()
	if max(found.Last, found.Snapshot) < g.floor {
		g.abstains.Store(true)
		conf.HeartbeatTimeout, conf.ElectionTimeout = noElection, noElection
	}
	if len(founders) > 0 {
		if err := found.UndoPartialBootstrap(stable); err != nil {
			return err
		}
		err := raft.BootstrapCluster(conf, g.logs, stable, g.snaps, g.trans, raft.Configuration{Servers: servers(founders)})
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return err
		}
	}
	votes, err := stable.ForRaft()
	if err != nil {
		return err
	}
	dir := g.node.folder.GroupPath(g.ID)
	return storage.CatchPanic(dir, func() (err error) {
		stable := failStopStable{votes, g.node}
		g.raft, err = raft.NewRaft(conf, failStopFSM{g}, failStopLog{g.logs, g, stable},
			stable, failStopSnapshots{g.snaps, stable}, &yieldingTransport{Transport: g.trans, group: g})
		if err != nil && g.fsm.refused != nil {
			return fmt.Errorf("the newest snapshot in %s has a valid checksum but cannot be restored: %w; "+
				"a newer coordd may have written it", dir, g.fsm.refused)
		}
		return err
	})
}

func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.id)
	c.HeartbeatTimeout = n.cfg.HeartbeatTimeout
	c.ElectionTimeout = n.electionTimeout()
	c.LeaderLeaseTimeout = n.cfg.HeartbeatTimeout
	c.CommitTimeout = commitTimeout
	c.MaxAppendEntries = transport.MaxAppendEntries
	c.SnapshotInterval = never
	c.SnapshotThreshold = 1 << 62
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = n.hclog
	return c
}

func servers(members []Member) []raft.Server {
	out := make([]raft.Server, len(members))
	for i, m := range members {
		out[i] = raft.Server{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.PeerAddr)}
	}
	return out
}

// newTransport connects the group's raft to the peer port.
func (g *Group) newTransport() *transport.Transport {
	n := g.node
	return transport.New(transport.Config{
		Addr: n.cfg.PeerAdvertise, Log: g.logs, HeartbeatTimeout: n.cfg.HeartbeatTimeout,
		Shared: n.shared, ID: raft.ServerID(n.id), Group: g.ID, Crashed: n.inbound.crashed, Applied: g.fsm.applied.value.Load,
		OnReply: n.contacts.heard, Abstains: g.abstains.Load, Closed: g.closed, Logger: n.hclog, CallDirect: directCall(g.direct),
		Idle: func() bool { return n.idle.has(g.ID) },
		Dial: func(id, addr string, timeout time.Duration) (net.Conn, error) {
			return n.link.Dial(addr, peer.Preamble{Kind: peer.Raft, Group: g.ID, From: n.identity(), To: id}, timeout)
		},
	})
}
