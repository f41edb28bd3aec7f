package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"coordd/internal/longlock"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
)

// host opens and deletes a node's replicas, as node.json and the placement say.
//
// A replica's files are complete before it is recorded in node.json, and are deleted only after
// the record is withdrawn. Raft runs only in between. So a crash leaves either a whole replica or
// files that nothing depends on.
type host struct {
	ctx      context.Context // ends when the node stops
	env      *replica.Env
	routes   *route.Table
	registry *registry.Client
	spawn    func(func())
	open     func(id uint32, file storage.NodeFile) (*Group, error)
	dropped  func(id uint32) // Config.DropMachine
	checkDir func() error    // fails while the data directory is lost

	changing longlock.Mutex // held while a replica is created or deleted
	groups   [membership.MaxGroups + 1]atomic.Pointer[Group]
}

// get returns an open replica, even on standby, or nil.
func (h *host) get(id uint32) *Group {
	if id > membership.MaxGroups {
		return nil
	}
	return h.groups[id].Load()
}

// collect returns a part of each open replica, ordered by group.
func collect[T any](h *host, part func(*Group) T) (parts []T) {
	for _, r := range h.routes.All() {
		if g := h.get(r.ID); g != nil {
			parts = append(parts, part(g))
		}
	}
	return parts
}

func (h *host) all() []*Group { return collect(h, func(g *Group) *Group { return g }) }

// settled is all, once no replica is being created or deleted.
func (h *host) settled() []*Group {
	h.changing.Lock()
	defer h.changing.Unlock()
	return h.all()
}

func (h *host) publish(g *Group) {
	h.groups[g.ID].Store(g)
	h.routes.SetLocal(g.ID, g.local)
}

// openAll starts the groups that the node hosts.
func (h *host) openAll(file storage.NodeFile) error {
	var opened []*Group
	for id := range uint32(file.AllGroups() + 1) {
		if !file.Hosts(id) {
			continue
		}
		g, err := h.open(id, file)
		if err != nil {
			return errors.Join(err, closeAll(opened))
		}
		g.replica.Standby.Store(id != MetaGroup && file.PlacedGroups > 0 && !g.replica.Votes())
		opened = append(opened, g)
	}
	if err := h.env.Journal.DropUnclaimed(); err != nil {
		return errors.Join(err, closeAll(opened))
	}
	for _, g := range slices.Backward(opened) { // the meta group last: it shows that the node has started
		h.publish(g)
	}
	for _, g := range opened {
		g.run()
	}
	return nil
}

// removeUnhosted deletes what a crash has left of groups that are not hosted.
func (h *host) removeUnhosted() (err error) {
	file := h.env.Dir.File()
	for id := range uint32(file.AllGroups() + 1) {
		if err == nil && !file.Hosts(id) {
			err = h.env.Dir.RemoveGroup(id)
		}
	}
	return err
}

// closeAll closes groups concurrently, so that a slow one does not delay the others.
func closeAll(groups []*Group) (err error) {
	errs := rpc.FanOut(groups, func(g *Group) error { return g.replica.Close() })
	for range groups {
		err = errors.Join(err, <-errs)
	}
	return err
}

const hostWarnPause = 10 * time.Second

// run follows the placement, from the first one until the node stops.
func (h *host) run() {
	select {
	case <-h.ctx.Done():
		return
	case <-h.routes.Rehost:
	}
	h.spawn(h.routes.Locate)
	var warned time.Time
	for {
		if err := h.adjust(); err != nil && h.ctx.Err() == nil && time.Since(warned) > hostWarnPause {
			h.env.Log.Warn("cannot create or delete a replica", "error", err)
			warned = time.Now()
		}
		select {
		case <-h.ctx.Done():
			return
		case <-h.routes.Rehost:
		case <-time.After(wait.UntilTick(cluster.MembershipInterval)):
		}
	}
}

func (h *host) adjust() (err error) {
	routes := h.routes.All()[1:]
	if h.env.Dir.File().PlacedGroups < len(routes) {
		if err := h.env.Dir.Update(func(f *storage.NodeFile) { f.SetPlaced(len(routes)) }); err != nil {
			return err
		}
	}
	for _, g := range h.all() {
		if h.routes.Dropped(g.ID) && g.replica.Standby.Load() && !h.registry.Placement().Assigns(g.ID, h.env.NodeID) {
			err = errors.Join(err, h.retire(g.replica))
		}
	}
	if !slices.ContainsFunc(routes, h.lacks) || h.registry.SyncBriefly(h.ctx) != nil {
		return err
	}
	for _, r := range routes {
		if h.lacks(r) {
			err = errors.Join(err, h.create(r.ID))
		}
	}
	return err
}

// lacks reports whether this node needs a replica of a group and has none.
func (h *host) lacks(r *Route) bool {
	self := h.env.NodeID
	return h.get(r.ID) == nil && (h.registry.Placement().Assigns(r.ID, self) && !h.registry.IsRemoved(self) || h.initialVoters(r.ID) != nil)
}

// initialVoters returns those of a group if this node is one and has never hosted it.
func (h *host) initialVoters(id uint32) []Member {
	voters := h.registry.Placement().Founders[id]
	if _, hosted := h.env.Dir.File().Replicas[id]; hosted || cluster.Index(voters, h.env.NodeID) < 0 {
		return nil
	}
	return voters
}

func (h *host) create(id uint32) error {
	h.changing.Lock()
	defer h.changing.Unlock()
	if h.ctx.Err() != nil {
		return cluster.ErrStopping
	}
	if err := h.checkDir(); err != nil {
		return err
	}
	if err := h.env.CreateFiles(id, h.initialVoters(id)); err != nil {
		return fmt.Errorf("group %d: %w", id, err)
	}
	err := h.record(func(f *storage.NodeFile) {
		f.SetReplica(id, storage.Replica{Hosted: true, Floor: f.Replicas[id].Floor})
	})
	var g *Group
	if err == nil {
		err = h.env.Descriptors.Retry(func() (err error) {
			if g, err = h.open(id, h.env.Dir.File()); err != nil && h.dropped != nil {
				h.dropped(id)
			}
			return err
		})
	}
	if err != nil { // the record may be on disk, so another attempt must not delete the files
		h.env.Fatal(fmt.Errorf("cannot open a replica of group %d: %w", id, err))
		return err
	}
	g.replica.Standby.Store(true)
	h.publish(g)
	if g.run(); h.ctx.Err() != nil { // a halt may have missed it
		g.replica.Stop()
	}
	h.env.Log.Info("replica created", "group", id)
	return nil
}

// retire deletes a replica if the group's leader confirms that it is no member. The replica
// reports no progress meanwhile, so it cannot be promoted after that answer.
func (h *host) retire(r *replica.Replica) error {
	if err := h.checkDir(); err != nil { // failing to record it would stop a node that may have other groups to hand over
		return err
	}
	ctx, cancel := context.WithTimeout(h.ctx, 2*monitor.ProbeTimeout)
	defer cancel()
	r.Retiring.Store(true)
	index, left := h.routes.LeftAt(ctx, r.ID, h.env.NodeID)
	if !left {
		r.Retiring.Store(false)
		return nil
	}
	return h.delete(r, index)
}

// delete closes and deletes a replica that had left its group at a committed index.
func (h *host) delete(r *replica.Replica, index uint64) error {
	h.changing.Lock()
	defer h.changing.Unlock()
	if h.ctx.Err() != nil {
		return cluster.ErrStopping
	}
	h.groups[r.ID].Store(nil)
	h.routes.SetLocal(r.ID, nil)
	closeErr := r.Close()
	if h.dropped != nil {
		h.dropped(r.ID)
	}
	if err := h.record(func(f *storage.NodeFile) { f.SetReplica(r.ID, storage.Replica{Floor: max(index, r.Applied())}) }); err != nil {
		h.env.Fatal(fmt.Errorf("cannot delete the replica of group %d: %w", r.ID, err))
		return err
	}
	h.env.Log.Info("replica deleted", "group", r.ID)
	return errors.Join(closeErr, h.env.Descriptors.Retry(func() error { return h.env.Dir.RemoveGroup(r.ID) }))
}

// record changes node.json, waiting for a file descriptor if necessary.
func (h *host) record(change func(*storage.NodeFile)) error {
	return h.env.Descriptors.Retry(func() error { return h.env.Dir.Update(change) })
}
