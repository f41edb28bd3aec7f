package topology

import (
	"context"
	"slices"
	"time"

	"coordd/frontend/changes"
	"coordd/internal/reshardplan"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/ring/placement"
	"coordd/server/internal/shards"
)

// Liveness classifies a node by how long it has been silent. One that has left is down: nobody probes
// it, but an idle group may still have it as a voter.
func (v *View) Liveness(id string) placement.Health {
	isServer := func(s raftfsm.Server) bool { return s.ID == id }
	switch silent, timeout := v.Raft.Silent(id), v.Settings.DeadNodeTimeout; {
	case timeout > 0 && silent > timeout+shards.NormalSilence:
		return placement.Dead
	case silent > ring.DownAfter, slices.Contains(v.Raft.Removed(), id) && !slices.ContainsFunc(v.Raft.Servers(shards.Registry), isServer):
		return placement.Down
	}
	return placement.Up
}

// LiveVoters counts the voters of a group, and those of them that are up.
func (v *View) LiveVoters(group int) (live, all int) {
	for _, id := range v.Raft.Info(group).Voters {
		if all++; v.Liveness(id) == placement.Up {
			live++
		}
	}
	return live, all
}

// ExpectsLeader reports whether enough of a group's voters are up to elect one.
func (v *View) ExpectsLeader(group int) bool {
	live, all := v.LiveVoters(group)
	return live > all/2
}

// IsLost reports whether a placed group has too few live voters to elect a leader, while this
// node is in touch with the rest of the cluster. Discovery must not keep clients from the
// other groups then.
func (v *View) IsLost(group int) bool {
	return v.LacksQuorum(group) && v.Raft.Info(shards.Registry).LeaderID != ""
}

// LacksQuorum reports whether a placed group has no leader, and most of its voters are down.
func (v *View) LacksQuorum(group int) bool {
	if !v.Raft.Placed() {
		return false
	}
	g := v.Raft.Info(group)
	if g.LeaderID != "" {
		return false
	}
	if len(g.Voters) == 0 { // it has had no leader since this node started
		if v.IsIdle(group) && time.Since(v.Started) > ring.DownAfter { // its assigned nodes may never have got it
			return true
		}
		g.Voters = v.Raft.Placement().Replicas[uint32(group)]
	}
	all := len(g.Voters)
	live := slices.DeleteFunc(g.Voters, func(id string) bool { return v.Liveness(id) != placement.Up })
	return all > 0 && len(live) <= all/2
}

// MasterGroup is the group whose leader is the master for Sentinel and ROLE: the first
// that is not lost.
func (v *View) MasterGroup() int {
	if v.IsLost(shards.First) {
		for _, id := range v.GroupsWithSlots() {
			if !v.IsLost(id) {
				return id
			}
		}
	}
	return shards.First
}

// SetReshard takes the latest plan from the registry.
func (v *View) SetReshard(p reshardplan.Plan) { v.plan.Store(&p) }

// Reshard returns the latest plan, which has ID 0 if there never was one.
func (v *View) Reshard() (p reshardplan.Plan) {
	if latest := v.plan.Load(); latest != nil {
		p = *latest
	}
	return p
}

// ActiveGroups is the highest group that owns slots or is about to. Those above are idle.
func (v *View) ActiveGroups() int {
	plan := v.Reshard() // before the map, which changes first
	m := v.Raft.Map()
	if plan.Running() {
		return max(m.Ring.Groups(), min(plan.Groups, m.Groups))
	}
	return m.Ring.Groups()
}

// IsIdle reports whether a data group has no slots and is not about to receive any.
func (v *View) IsIdle(group int) bool {
	return v.Raft.Map().Epoch > 0 && group > v.ActiveGroups()
}

// slotOwners caches shards.Active.
type slotOwners struct {
	ring   ring.Ring
	groups []int
}

// GroupsWithSlots returns the groups that own slots. Callers must not change the slice.
func (v *View) GroupsWithSlots() []int {
	m, owners := v.Raft.Map(), v.owners.Load()
	if owners == nil || owners.ring != m.Ring {
		owners = &slotOwners{m.Ring, shards.Active(m)}
		v.owners.Store(owners)
	}
	return owners.groups
}

// FeedState returns what the change feed needs to know of a group. An idle group also counts as lost
// after a long election, since it may never get a leader although the voters that this node knows are up.
func (v *View) FeedState(group int) changes.GroupState {
	switch {
	case slices.Contains(v.GroupsWithSlots(), group):
		return changes.HasSlots
	case v.Raft.HasLeader(group):
		return changes.Idle
	case v.LacksQuorum(group), v.elections.observe(group) > ring.DownAfter:
		return changes.IdleLost
	}
	return changes.IdleLeaderless
}

// WatchElections must run beside FeedState, until ctx ends. It gives each election its full time: that
// starts anew after the group had a leader or lacked a quorum, or a group with slots had no leader.
func (v *View) WatchElections(ctx context.Context) {
	leaderless := func(group int) bool { return !v.Raft.HasLeader(group) }
	v.elections.watch(ctx, func(group int) bool {
		return v.Raft.HasLeader(group) || v.LacksQuorum(group) || slices.ContainsFunc(v.GroupsWithSlots(), leaderless)
	})
}
