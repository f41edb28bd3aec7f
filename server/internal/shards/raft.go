package shards

import (
	"context"
	"iter"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/session"
	"coordd/internal/features"
	"coordd/internal/stall"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
)

// Group IDs.
const (
	Registry = raftfsm.MetaGroup // holds the nodes, placement, slot map, users and settings
	First    = 1                 // the lowest data group
)

// Index converts the ID of a data group to its index in package commands.
func Index(id int) int { return id - First }

// ID is the inverse of Index.
func ID(index int) int { return index + First }

// ByIndex turns a function of a group ID into a callback for package commands.
func ByIndex[T any](f func(id int) T) func(index int) T {
	return func(index int) T { return f(ID(index)) }
}

// ByID yields the elements of a slice that has one for each data group, with the group's ID.
func ByID[T any](perGroup []T) iter.Seq2[int, *T] {
	return func(yield func(int, *T) bool) {
		for i := range perGroup {
			if !yield(ID(i), &perGroup[i]) {
				return
			}
		}
	}
}

// Set is a core.GroupSet that takes the IDs of data groups.
type Set core.GroupSet

// Has reports whether the set contains a group.
func (s Set) Has(id int) bool { return core.GroupSet(s).Has(Index(id)) }

// Add adds a group.
func (s *Set) Add(id int) { *s |= 1 << Index(id) }

// Machine adapts an engine to raftfsm.
type Machine struct{ *commands.Engine }

var (
	_ raftfsm.VersionedMachine = Machine{}
	_ raftfsm.BatchingMachine  = Machine{}
)

// Freeze implements raftfsm.Machine.
func (m Machine) Freeze() raftfsm.Frozen { return m.Engine.Freeze() }

// timedMachine is a Machine of a running node.
type timedMachine struct {
	Machine
	timer *stall.Timer
}

var _ stall.Timed = timedMachine{}

// Stall implements stall.Timed.
func (m timedMachine) Stall() *stall.Timer { return m.timer }

// Raft is a node's Raft layer, addressed by group ID. Node is nil until Raft has opened.
type Raft struct {
	*raftfsm.Node
	*Cluster
	RequestTimeout time.Duration
}

// ClusterID is raftfsm.Node.Cluster.
func (r *Raft) ClusterID() string { return r.Node.Cluster() }

// CommittedFeatureVersion is that of raftfsm.Node, and the oldest version until Raft has opened. Peers may ask that early.
func (r *Raft) CommittedFeatureVersion() int {
	if node := r.raft.Load(); node != nil {
		return node.CommittedFeatureVersion()
	}
	return features.Oldest
}

// Route returns the way to a group's leader, or nil if there is no such group.
func (r *Raft) Route(id int) *raftfsm.Route { return r.Node.Route(uint32(id)) }

// Local returns this node's replica of a group, or nil. Every node has one of Registry.
func (r *Raft) Local(id int) *raftfsm.Group { return r.Node.Group(uint32(id)) }

// Locals returns all replicas on this node, including that of Registry.
func (r *Raft) Locals() []*raftfsm.Group {
	groups := []*raftfsm.Group{r.Local(Registry)}
	for replica := range r.Hosted() {
		groups = append(groups, replica.Raft)
	}
	return groups
}

// Leader returns the node ID of a group's leader, or "", and the term.
func (r *Raft) Leader(id int) (node string, term uint64) { return r.Route(id).Leader() }

// HasLeader reports whether commands would reach a group's leader now.
func (r *Raft) HasLeader(id int) bool {
	route := r.Route(id)
	return route != nil && route.Ready()
}

// Leads reports whether this node leads a group.
func (r *Raft) Leads(id int) bool {
	g := r.Local(id)
	return g != nil && g.Leads()
}

// Servers returns a group's configuration. That of Registry has every node.
func (r *Raft) Servers(id int) []raftfsm.Server { return r.Route(id).Servers() }

// KnownIndex returns how far a node has come in a group's log, as far as this one knows.
func (r *Raft) KnownIndex(id int, node string) uint64 { return r.Route(id).KnownIndex(node) }

// Info describes a group, which need not be hosted or even exist.
func (r *Raft) Info(id int) ring.GroupInfo {
	g := ring.GroupInfo{ID: id}
	if r.Route(id) != nil {
		g.LeaderID, _ = r.Leader(id)
		for _, s := range r.Servers(id) {
			if s.Voter {
				g.Voters = append(g.Voters, s.ID)
			}
		}
	}
	return g
}

// ReadIndex waits until this node has seen every acknowledged write of a group.
func (r *Raft) ReadIndex(ctx context.Context, id int) (err error) {
	if id == Registry {
		_, err = r.Local(id).ReadIndex(ctx)
	} else {
		_, err = r.Shard(id).ReadIndex(ctx)
	}
	return err
}

// IsMember reports whether a linearizable read of the registry shows that this node has not been removed.
func (r *Raft) IsMember(ctx context.Context) bool {
	return r.ReadIndex(ctx, Registry) == nil && !slices.Contains(r.Removed(), r.ID())
}

// Do commits one command in a data group.
func (r *Raft) Do(ctx context.Context, id int, args ...string) (reply resp.Reply, err error) {
	replies, err := r.Route(id).Propose(ctx, [][]byte{core.EncodeCommand(nil, 0, args)})
	if err == nil {
		reply, _, err = resp.Parse(replies[0])
	}
	return reply, err
}

// RequestContext returns the context for a command that waits for a leader.
func (r *Raft) RequestContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), r.RequestTimeout)
}

// NoLeader is the reply to a command whose RequestContext has ended.
func (r *Raft) NoLeader() resp.Reply {
	return resp.Error(session.NoLeader(r.RequestTimeout, r))
}

// RequireVersion returns why the cluster has not reached a feature version, or nil.
func (r *Raft) RequireVersion(v int) error {
	if r.CommittedFeatureVersion() >= v {
		return nil
	}
	ctx, cancel := r.RequestContext()
	defer cancel()
	return r.RequireFeatureVersion(ctx, v)
}

// IsDown reports whether a node has been silent for long. Some queries skip such nodes.
func (r *Raft) IsDown(node string) bool { return r.Silent(node) > ring.DownAfter }

// Query is raftfsm.Node.QueryPeers with a timeout. The names of queries and of group calls are
// part of the peer protocol, and never change.
func (r *Raft) Query(ctx context.Context, timeout time.Duration, name string, request []byte, skip func(node string) bool) []raftfsm.QueryResult {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return r.QueryPeers(ctx, name, request, skip)
}

// QueryPeer sends a query to one other node.
func (r *Raft) QueryPeer(ctx context.Context, node, name string, request []byte) ([]byte, error) {
	results := r.QueryPeers(ctx, name, request, func(id string) bool { return id != node })
	if len(results) == 0 {
		return nil, raftfsm.ErrUnknownNode
	}
	return results[0].Reply, results[0].Err
}
