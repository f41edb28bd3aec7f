package route

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/features"
	"coordd/internal/testhook"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/proposal"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/rpc"
)

// Config connects a Table to its node.
type Config struct {
	Context  context.Context // ends when the node stops
	Self     cluster.Member
	Start    uint64 // the node's start counter
	Dialer   rpc.Dialer
	Registry *registry.Registry
	Monitor  *monitor.Monitor
	Idle     cluster.Idle
	Activity *wait.Activity
	Go       func(func())

	HeartbeatTimeout time.Duration
	OnForeign        func(group uint32)                     // see proposal.SenderConfig
	Trace            func(testhook.Stage, uint32, [][]byte) // nil outside tests
}

// Table holds a node's routes. Methods that take a group need it to exist, unless they say otherwise.
type Table struct {
	// Rehost is notified when a replica may have to be created or deleted.
	Rehost wait.Signal

	cfg      Config
	calls    rpc.Client // for Route.Call, whose volume must not delay read confirmation
	relocate wait.Signal
	placed   atomic.Bool
	growing  sync.Mutex               // held while routes are added or closed
	routes   atomic.Pointer[[]*Route] // by group; empty until the node belongs to a cluster
}

// NewTable returns an empty Table, which answers other nodes' group calls through s.
func NewTable(cfg Config, s *rpc.Server) *Table {
	t := &Table{cfg: cfg, calls: cfg.Dialer.NewClient(), Rehost: wait.NewSignal(), relocate: wait.NewSignal()}
	t.routes.Store(new([]*Route))
	s.Handle(rpc.GroupCall, t.serveCall)
	return t
}

// Grow adds the missing routes, for the meta group and so many data groups.
func (t *Table) Grow(groups int) {
	t.growing.Lock()
	defer t.growing.Unlock()
	routes := slices.Clone(t.All())
	for len(routes) <= groups {
		r := t.newRoute(uint32(len(routes)))
		if routes = append(routes, r); t.cfg.Context.Err() != nil {
			r.sender.Close()
		}
	}
	t.routes.Store(&routes)
}

// Close fails all pending and future proposals and calls.
func (t *Table) Close() {
	t.growing.Lock()
	defer t.growing.Unlock()
	for _, r := range t.All() {
		r.sender.Close()
	}
	t.calls.Close()
}

// SetPlaced records that the cluster has a placement.
func (t *Table) SetPlaced() {
	t.placed.Store(true)
	t.Rehost.Notify()
}

// Placed reports whether the cluster is known to have a placement. Until then every node hosts every group.
func (t *Table) Placed() bool { return t.placed.Load() }

// All returns the routes by group. The slice must not be changed.
func (t *Table) All() []*Route { return *t.routes.Load() }

// DataGroups returns the number of data groups.
func (t *Table) DataGroups() int { return len(t.All()) - 1 }

// Route returns the route to a group, or nil if there is no such group.
func (t *Table) Route(group uint32) *Route {
	if routes := t.All(); uint64(group) < uint64(len(routes)) {
		return routes[group]
	}
	return nil
}

// Sender returns what takes this node's commands to a group.
func (t *Table) Sender(group uint32) *proposal.Sender { return t.Route(group).sender }

// Follow points a group's sender at its current leader.
func (t *Table) Follow(group uint32) { t.Route(group).follow() }

// Maintain repeats a group's overdue commands. While they cannot reach a leader, it keeps the node polling.
func (t *Table) Maintain(group uint32) {
	r := t.Route(group)
	r.sender.ResendOverdue()
	if !r.Ready() && !t.cfg.Idle.Has(group) {
		t.cfg.Activity.Notify()
	}
}

// SetLocal records a group's open replica, or nil.
func (t *Table) SetLocal(group uint32, l *Local) { t.Route(group).local.Store(l) }

// Local returns a group's open replica, even on standby. It is nil if there is none, or no such group.
func (t *Table) Local(group uint32) *Local {
	if r := t.Route(group); r != nil {
		return r.local.Load()
	}
	return nil
}

// Locals returns the open replicas, ordered by group.
func (t *Table) Locals() (locals []*Local) {
	for _, r := range t.All() {
		if l := r.local.Load(); l != nil {
			locals = append(locals, l)
		}
	}
	return locals
}

// Hosts reports whether this node has a replica of a group that is not on standby. The group need not exist.
func (t *Table) Hosts(group uint32) bool {
	return t.Route(group) != nil && t.Route(group).serving() != nil
}

// MetaFeatureVersion returns the feature version of the meta group as applied on this node, or 0 while that is starting.
func (t *Table) MetaFeatureVersion() int {
	if l := t.Local(cluster.MetaGroup); l != nil {
		return l.FeatureVersion()
	}
	return 0
}

// Leader returns a group's leader, or the zero Member if none is known, and the term.
func (t *Table) Leader(group uint32) (_ cluster.Member, term uint64) { return t.Route(group).leader() }

// Servers is Route.Servers.
func (t *Table) Servers(group uint32) []cluster.Server { return t.Route(group).Servers() }

// Nodes returns the nodes in the registry or in any local configuration, by ID.
func (t *Table) Nodes() map[string]cluster.Member {
	nodes := map[string]cluster.Member{}
	for _, l := range t.Locals() {
		if l.Standby.Load() { // its configuration may be ancient
			continue
		}
		for _, s := range l.Servers() {
			if l.ID == cluster.MetaGroup || !t.cfg.Registry.IsRemoved(s.ID) { // an abandoned group cannot drop a node
				nodes[s.ID] = cluster.Member{ID: s.ID, PeerAddr: s.PeerAddr}
			}
		}
	}
	for _, m := range append(t.cfg.Registry.Members(), t.cfg.Self) {
		nodes[m.ID] = m
	}
	return nodes
}

// IsRemoved reports whether a node has a tombstone. It is among Nodes until the meta group has dropped it.
func (t *Table) IsRemoved(id string) bool { return t.cfg.Registry.IsRemoved(id) }

// Required returns all groups but the abandoned ones. The meta group is first.
func (t *Table) Required() (groups []uint32) {
	for _, r := range t.All() {
		if !t.abandoned(r) {
			groups = append(groups, r.ID)
		}
	}
	return groups
}

// abandoned reports whether a group is idle and has too few live voters to elect a leader.
func (t *Table) abandoned(r *Route) bool {
	if leader, _ := r.Leader(); leader != "" || !t.cfg.Idle.Has(r.ID) {
		return false
	}
	members, voters, live := t.Servers(cluster.MetaGroup), cluster.Voters(r.Servers()), 0
	for _, m := range voters {
		if cluster.HasServer(members, m.ID) && t.cfg.Monitor.Silent(m.ID) <= monitor.DownAfter {
			live++
		}
	}
	return live <= len(voters)/2
}

// UpdateStandby puts a replica on standby while it catches up and once it has been replaced, so
// that reads go to the leader instead of waiting for it.
func (t *Table) UpdateStandby(l *Local) {
	if l.ID == cluster.MetaGroup || !t.Placed() {
		return
	}
	self, votes, leader := t.cfg.Self.ID, l.Votes(), l.Leader().ID
	v, p := t.Route(l.ID).view.Load(), t.cfg.Registry.Placement()
	missedRemoval := leader == "" && v.term >= l.Term() && v.newerThan(leaderPoll) && !cluster.HasServer(v.servers, self)
	replaced := leader != self && !p.Assigns(l.ID, self) && t.cfg.Registry.AssignedVote(p, l.ID, l.Servers())
	switch {
	case replaced || missedRemoval || !votes:
		if !l.Standby.Swap(true) {
			t.Rehost.Notify()
			t.relocate.Notify()
			t.cfg.Activity.Notify()
		}
	case leader != "" && l.FeatureVersion() >= features.Oldest:
		l.Standby.Store(false)
	}
}

// Dropped reports whether a group's leader has recently reported a configuration without this node.
func (t *Table) Dropped(group uint32) bool {
	v := t.Route(group).view.Load()
	return v.newerThan(t.viewLifetime()) && !cluster.HasServer(v.servers, t.cfg.Self.ID)
}
