package raftfsm

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/peer"
)

// Settings of raft that nobody needs to turn.
const (
	commitTimeout    = 50 * time.Millisecond // how long followers may not know of a commit when nothing follows; reads do not wait for it (read.go, nudge)
	maxAppendEntries = 16                    // entries in one message to a follower; each may be large
	maxPool          = 3                     // idle connections kept to each node
	rpcTimeout       = 5 * time.Second       // for one message, and per 256 KB of a snapshot
	never            = 24 * time.Hour        // raft's own snapshot timer: ours decide (snapshots.go)
)

// openGroups starts raft for group 0 and all groups of keys, as node.json stood when it
// began: a founder may repeat itself meanwhile. Of new groups a first voter writes the
// first configuration.
func (n *Node) openGroups(nf nodeFile) error {
	if n.cfg.Reads == ReadLease && n.start > 1 {
		// A lease may rest on a word from this node that it has forgotten.
		time.Sleep(n.cfg.HeartbeatTimeout)
	}
	var opened []*Group
	for id := range uint32(nf.Groups + 1) {
		g, err := n.openGroup(id, nf)
		if err != nil {
			for _, g := range opened {
				err = errors.Join(err, g.close())
			}
			return err
		}
		opened = append(opened, g)
	}
	n.mu.Lock()
	n.groups = opened
	n.mu.Unlock()
	for _, g := range opened {
		g.run()
	}
	return nil
}

func (n *Node) openGroup(id uint32, nf nodeFile) (_ *Group, err error) {
	g := &Group{
		ID: id, node: n,
		outbox:   newOutbox(n.id, n.start),
		deadline: make(chan struct{}, 1), wantSnap: make(chan struct{}, 1), kick: make(chan struct{}, 1),
		committed: make(chan struct{}, 1), notices: make(chan readMark, 1),
		clock: clock{source: n.cfg.clock}, surveyed: make(chan struct{}, 1),
		closed:  make(chan struct{}),
		origins: map[string]*peer.Frames{},
		offered: map[string]uint64{},
	}
	g.questions = newRounds(g.closed, g.askLeaderFor)
	var machine Machine = n.registry
	if id != MetaGroup {
		machine = n.cfg.NewMachine(id, nf.Groups)
	}
	g.fsm = newFSM(g, machine)
	stable := n.groupStable(id)
	logs, snaps, err := openStorage(n.folder.groupDir(id), storageConfig{
		kind: n.cfg.RaftLog, old: nf.Founded, logger: n.hclog, fatal: n.fatal,
	})
	if err != nil {
		return nil, err
	}
	g.logs, g.snaps = logs, snaps
	logs.hold, logs.holdMost = &snaps.hold, holdTimes*uint64(n.cfg.SnapshotEntries)
	if n.cfg.breakLog != nil {
		logs.closingLog = n.cfg.breakLog(id, logs.closingLog)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, g.logs.Close())
		}
	}()
	found, err := verifyStorage(logs, snaps, stable)
	if err != nil {
		return nil, err
	}
	if id == MetaGroup { // before raft says a word for this node
		if err := n.checkFolder(others(found.members, append(slices.Clone(n.cfg.Join), n.cfg.PeerAdvertise)), false); err != nil {
			return nil, err
		}
	}
	if err := n.checkReached(id, found); err != nil {
		return nil, err
	}
	if err := found.mend(logs, snaps); err != nil {
		return nil, err
	}
	for _, b := range found.broken {
		n.log.Warn("a damaged snapshot was set aside; the log holds what it held", "snapshot", b.path, "error", b.why())
	}
	g.layer = newStreamLayer(n, id)
	network := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: g.layer, MaxPool: maxPool, Timeout: rpcTimeout, Logger: n.hclog,
	})
	g.trans = &transport{
		NetworkTransport: network, logs: g.logs, hang: 2 * n.cfg.HeartbeatTimeout, heard: n.contacts.heard, closed: g.closed,
		silence: n.cfg.HeartbeatTimeout, inbox: make(chan raft.RPC),
	}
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
func (g *Group) openRaft(stable groupStable, found stored, founders []Member) error {
	conf := g.node.raftConfig()
	if len(founders) > 0 {
		if err := found.unbegin(stable); err != nil {
			return err
		}
		err := raft.BootstrapCluster(conf, g.logs, stable, g.snaps, g.trans, raft.Configuration{Servers: servers(founders)})
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return err
		}
	}
	dir := g.node.folder.groupDir(g.ID)
	return carefully(dir, func() (err error) {
		n := g.node
		g.raft, err = raft.NewRaft(conf, failStopFSM{g}, failStopLog{g.logs, n},
			failStopStable{&risingStable{groupStable: stable}, n}, failStopSnapshots{g.snaps, n}, g.trans)
		if err != nil && g.fsm.refused != nil {
			return fmt.Errorf("the newest snapshot in %s has the right checksum and cannot be restored: %w; "+
				"a newer coordd may have written it", dir, g.fsm.refused)
		}
		return err
	})
}

func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(n.id)
	c.HeartbeatTimeout = n.cfg.HeartbeatTimeout
	c.ElectionTimeout = max(n.cfg.ElectionTimeout, n.cfg.HeartbeatTimeout)
	c.LeaderLeaseTimeout = n.cfg.HeartbeatTimeout
	c.CommitTimeout = commitTimeout
	c.MaxAppendEntries = maxAppendEntries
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

func groupPrefix(id uint32) string { return fmt.Sprintf("group-%d/", id) }

// selfAddress is how a node's raft calls itself: a connection that never leaves
// the process.
const selfAddress raft.ServerAddress = "self"

// streamLayer gives the raft transport of one group its share of the peer port.
type streamLayer struct {
	node  *Node
	group uint32
	in    chan net.Conn
	done  chan struct{} // closed by Close
	once  sync.Once
}

func newStreamLayer(n *Node, group uint32) *streamLayer {
	return &streamLayer{node: n, group: group, in: make(chan net.Conn), done: make(chan struct{})}
}

// take hands an accepted connection to raft.
func (s *streamLayer) take(conn net.Conn) error {
	select {
	case s.in <- &incoming{Conn: conn}:
		return nil
	case <-s.done:
		return net.ErrClosed
	}
}

// Accept implements net.Listener.
func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case conn := <-s.in:
		return conn, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (s *streamLayer) Close() error {
	s.once.Do(func() { close(s.done) })
	return nil
}

// Addr implements net.Listener: the address that other nodes dial.
func (s *streamLayer) Addr() net.Addr { return advertised(s.node.cfg.PeerAdvertise) }

// Dial implements raft.StreamLayer.
func (s *streamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, addr := whoAndWhere(to)
	if addr == selfAddress {
		ours, theirs := net.Pipe()
		if err := s.take(theirs); err != nil {
			return nil, err
		}
		return ours, nil
	}
	p := peer.Preamble{Kind: peer.Raft, Group: s.group, From: s.node.identity(), To: id}
	conn, err := s.node.link.Dial(string(addr), p, timeout)
	if err != nil {
		return nil, errUnreachable{err}
	}
	return &outgoing{Conn: conn}, nil
}

// advertised is a net.Addr of any text: a host name is resolved when dialled.
type advertised string

func (a advertised) Network() string { return "tcp" }
func (a advertised) String() string  { return string(a) }
