package registry

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"coordd/raftfsm/internal/cluster"
)

// Members returns the registered nodes that have not been removed, ordered by ID.
func (r *Registry) Members() (members []cluster.Member) {
	for id := range r.List(NodePrefix) {
		if m, ok := r.Member(id); ok && !r.IsRemoved(id) { // one may register while it is removed
			members = append(members, m)
		}
	}
	return cluster.Sorted(members)
}

// Member returns the addresses that a node has registered.
func (r *Registry) Member(id string) (m cluster.Member, ok bool) {
	text, _ := r.Get(NodePrefix + id)
	if known, found := r.members.Load(id); found && known.(decodedMember).text == text {
		return known.(decodedMember).Member, true
	}
	if json.Unmarshal([]byte(text), &m) != nil {
		return m, false
	}
	r.members.Store(id, decodedMember{m, text})
	return m, true
}

type decodedMember struct {
	cluster.Member
	text string
}

func (r *Registry) has(name string) bool {
	_, found := r.Get(name)
	return found
}

// Removed returns the nodes that have a tombstone, ordered by ID.
func (r *Registry) Removed() []string { return slices.Sorted(maps.Keys(r.List(GonePrefix))) }

// RemovedAt returns when a node got its tombstone. For those of release 0.4.0 and earlier that is 1970.
func (r *Registry) RemovedAt(id string) time.Time {
	text, _ := r.Get(GonePrefix + id)
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.UnixMilli(ms)
}

// IsRemoved reports whether a node has a tombstone.
func (r *Registry) IsRemoved(id string) bool { return r.has(GonePrefix + id) }

// IsDrained reports whether a node is marked as drained.
func (r *Registry) IsDrained(id string) bool { return r.has(drainPrefix + id) }

// AnyDrained reports whether some node is.
func (r *Registry) AnyDrained() bool { return len(r.List(drainPrefix)) > 0 }

// MayLead reports whether a node is neither drained nor being removed.
func (r *Registry) MayLead(id string) bool { return !r.IsDrained(id) && !r.IsRemoved(id) }

// Staying returns the voters among servers that are not being removed.
func (r *Registry) Staying(servers []cluster.Server) []cluster.Member {
	return slices.DeleteFunc(cluster.Voters(servers), func(m cluster.Member) bool { return r.IsRemoved(m.ID) })
}

// Zone returns a node's zone, or "".
func (r *Registry) Zone(id string) string {
	zone, _ := r.Get(zonePrefix + id)
	return zone
}

// FirstNode returns the peer address of a node that would bootstrap alone on an empty directory, or "".
// It outlasts the node's removal.
func (r *Registry) FirstNode(id string) string {
	addr, _ := r.Get(firstPrefix + id)
	return addr
}

// FirstNodes returns all those addresses, by node ID.
func (r *Registry) FirstNodes() map[string]string { return r.List(firstPrefix) }

// Placement says which groups exist and where they should run. Each group's leader moves
// its Raft configuration toward it.
type Placement struct {
	Groups   int                 // data groups; never decreases
	Replicas map[uint32][]string // node IDs by group; no entry means every node. For group 0, its voters.
	Leaders  map[uint32]string   // the preferred leader by group
}

// Record is a Placement as the registry stores it. It is shared and read-only.
type Record struct {
	Placement
	Founders map[uint32][]cluster.Member // the initial voters of each group created at run time

	text string // what it was decoded from; "" if no placement was ever set
}

// Placement returns the current record.
func (r *Registry) Placement() *Record {
	text, _ := r.Get(PlacementName)
	p := r.placement.Load()
	if p == nil || p.text != text || p.Groups == 0 {
		if p = (&Record{text: text}); json.Unmarshal([]byte(text), p) != nil {
			p.Groups = r.InitialGroups()
		}
		r.placement.Store(p)
	}
	return p
}

// Assigns reports whether a node should vote in a group.
func (p *Record) Assigns(group uint32, id string) bool {
	ids, placed := p.Replicas[group]
	return !placed || slices.Contains(ids, id)
}

// Equal reports whether the record has that placement.
func (p *Record) Equal(q Placement) bool {
	return p.Groups == q.Groups && maps.EqualFunc(p.Replicas, q.Replicas, slices.Equal) && maps.Equal(p.Leaders, q.Leaders)
}

// Copy returns a copy of the placement, whose maps are not nil.
func (p *Record) Copy() Placement {
	c := Placement{p.Groups, map[uint32][]string{}, map[uint32]string{}}
	for id, nodes := range p.Replicas {
		c.Replicas[id] = slices.Clone(nodes)
	}
	maps.Copy(c.Leaders, p.Leaders)
	return c
}

// AssignedVote reports whether all nodes that p lists for a group vote in servers and are to stay.
func (r *Registry) AssignedVote(p *Record, group uint32, servers []cluster.Server) bool {
	return !slices.ContainsFunc(p.Replicas[group], func(id string) bool { return !cluster.HasVoter(servers, id) || r.IsRemoved(id) })
}
