package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// node.json says which groups a node hosts. A replica's files are complete before it is
// recorded there and are deleted only after the record is withdrawn, and raft runs only in
// between. So a crash leaves either a whole replica or files that nothing depends on.

func (n *Node) nodeFile() storage.NodeFile {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.folder.Node
}

// replica is Group, but includes a replica on standby.
func (n *Node) replica(id uint32) *Group {
	if r := n.Route(id); r != nil {
		return r.replica.Load()
	}
	return nil
}

// allGroups returns the open replicas.
func (n *Node) allGroups() []*Group {
	var groups []*Group
	for _, r := range n.allRoutes() {
		if g := r.replica.Load(); g != nil {
			groups = append(groups, g)
		}
	}
	return groups
}

// NotePlacement tells the node of a committed placement of so many data groups, so that it
// can route to them even if its own registry lags.
func (n *Node) NotePlacement(groups int) {
	n.growRoutes(groups)
	if n.cfg.OnPlacement != nil {
		n.cfg.OnPlacement(groups)
	}
	n.placed.Store(true)
	poke(n.rehost)
}

// syncRegistry waits briefly until the local registry is up to date.
func (n *Node) syncRegistry() error {
	ctx, cancel := context.WithTimeout(n.ctx, 2*progressTimeout)
	defer cancel()
	_, err := n.Group(MetaGroup).ReadIndex(ctx)
	return err
}

// keepReplicas opens and deletes replicas, from the first placement until the node closes.
func (n *Node) keepReplicas() {
	select {
	case <-n.ctx.Done():
		return
	case <-n.rehost:
	}
	n.goFunc(n.keepRoutes)
	var warned time.Time
	for tick := time.Tick(memberInterval); ; {
		if err := n.adjustReplicas(); err != nil && n.ctx.Err() == nil && time.Since(warned) > vigilPause {
			n.log.Warn("cannot create or delete a replica", "error", err)
			warned = time.Now()
		}
		select {
		case <-n.ctx.Done():
			return
		case <-n.rehost:
		case <-tick:
		}
	}
}

func (n *Node) adjustReplicas() (err error) {
	routes := n.allRoutes()[1:]
	if n.nodeFile().PlacedGroups < len(routes) {
		if err := n.updateFolder(func(f *storage.NodeFile) { f.SetPlaced(len(routes)) }); err != nil {
			return err
		}
	}
	for _, g := range n.allGroups() {
		v := g.route.view.Load()
		left := v.newerThan(n.viewLifetime()) && !hasServer(v.Servers, n.id)
		if left && g.standby.Load() && !n.placement().assigns(g.ID, n.id) {
			err = errors.Join(err, g.retire())
		}
	}
	if !slices.ContainsFunc(routes, (*Route).needsReplica) || n.syncRegistry() != nil {
		return err
	}
	for _, r := range routes {
		if r.needsReplica() {
			err = errors.Join(err, r.createReplica())
		}
	}
	return err
}

func (r *Route) needsReplica() bool {
	n := r.node
	return r.replica.Load() == nil && (n.placement().assigns(r.ID, n.id) && !n.hasTombstone(n.id) || r.founders() != nil)
}

// founders returns the group's initial voters if this node is one and has never hosted it.
func (r *Route) founders() []Member {
	n := r.node
	founders := n.placement().Founders[r.ID]
	if _, hosted := n.nodeFile().Replicas[r.ID]; hosted || len(without(founders, n.id)) == len(founders) {
		return nil
	}
	return founders
}

func (r *Route) createReplica() error {
	n := r.node
	n.hosting.Lock()
	defer n.hosting.Unlock()
	if n.ctx.Err() != nil {
		return errStopping
	}
	if err := n.createFiles(r.ID, r.founders()); err != nil {
		return fmt.Errorf("group %d: %w", r.ID, err)
	}
	err := n.updateFolder(func(f *storage.NodeFile) {
		f.SetReplica(r.ID, storage.Replica{Hosted: true, Floor: f.Replicas[r.ID].Floor})
	})
	var g *Group
	if err == nil {
		g, err = n.openGroup(r.ID, n.nodeFile())
	}
	if err != nil { // the record may be on disk, so another attempt must not delete the files
		n.fatal(fmt.Errorf("cannot open a replica of group %d: %w", r.ID, err))
		return err
	}
	g.standby.Store(true)
	r.replica.Store(g)
	g.run()
	if n.ctx.Err() != nil { // halt may have missed it
		g.stop()
	}
	n.log.Info("replica created", "group", r.ID)
	return nil
}

// createFiles writes a log that is empty, or has the first configuration if there are founders.
func (n *Node) createFiles(id uint32, founders []Member) (err error) {
	if err := n.folder.RemoveGroup(id); err != nil {
		return err
	}
	logs, snaps, err := n.openStorage(id, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, logs.Close()) }()
	if founders == nil {
		return nil
	}
	stable := n.stable.Group(id, n.fatal)
	found, err := storage.Verify(logs, snaps, stable, validateEntry)
	if err == nil {
		err = found.UndoPartialBootstrap(stable)
	}
	if err != nil {
		return err
	}
	// Raft needs the transport only for protocol versions below 3.
	return raft.BootstrapCluster(n.raftConfig(), logs, stable, snaps, nil, raft.Configuration{Servers: servers(founders)})
}

// retire deletes the replica if the group's leader confirms that it is no member. The
// replica reports no progress meanwhile, so it cannot be promoted after that answer.
func (g *Group) retire() error {
	ctx, cancel := context.WithTimeout(g.node.ctx, 2*progressTimeout)
	defer cancel()
	g.retiring.Store(true)
	index, left := g.route.leftAt(ctx, g.node.id)
	if !left {
		g.retiring.Store(false)
		return nil
	}
	return g.deleteReplica(index)
}

// deleteReplica closes and deletes a replica that had left its group at a committed index.
func (g *Group) deleteReplica(index uint64) error {
	n := g.node
	n.hosting.Lock()
	defer n.hosting.Unlock()
	if n.ctx.Err() != nil {
		return errStopping
	}
	g.route.replica.Store(nil)
	closeErr := g.close()
	if n.cfg.DropMachine != nil {
		n.cfg.DropMachine(g.ID)
	}
	record := storage.Replica{Floor: max(index, g.fsm.applied.value.Load())}
	if err := n.updateFolder(func(f *storage.NodeFile) { f.SetReplica(g.ID, record) }); err != nil {
		n.fatal(fmt.Errorf("cannot delete the replica of group %d: %w", g.ID, err))
		return err
	}
	n.log.Info("replica deleted", "group", g.ID)
	return errors.Join(closeErr, n.folder.RemoveGroup(g.ID))
}

// cleanUnhosted deletes, at startup, what a crash left of groups that are not hosted. It
// fails if a peer remembers a replica that the directory has no record of.
func (n *Node) cleanUnhosted(nf storage.NodeFile) error {
	for id := range n.reached {
		if !nf.Hosts(id) {
			if err := n.checkReached(id, storage.State{}); err != nil {
				return err
			}
		}
	}
	for id := range uint32(nf.AllGroups() + 1) {
		if !nf.Hosts(id) {
			if err := n.folder.RemoveGroup(id); err != nil {
				return err
			}
		}
	}
	return nil
}
