package raftfsm

// A replica is on standby while it catches up and once it has been replaced. Node.Group
// hides it then, so that reads go to the leader instead of waiting for it.
//
// A node that hosts a group for the second time has forgotten entries that it once
// acknowledged, and replays old configurations in which it was a voter, perhaps the only
// one. Such a replica abstains: it neither votes nor campaigns until its log has reached the
// index at which it had left.

// updateStandby is called by the goroutine that steers the group.
func (g *Group) updateStandby() {
	n := g.node
	if g.ID == MetaGroup || !n.placed.Load() {
		return
	}
	if g.abstains.Load() && g.raft.LastIndex() >= g.floor {
		g.abstains.Store(false) // adjustTimeouts then starts the election timer
	}
	leader, term := g.Leader()
	v := g.route.view.Load()
	missedRemoval := leader == "" && v.Term >= term && v.newerThan(leaderPoll) && !hasServer(v.Servers, n.id)
	p := n.placement().Placement
	replaced := leader != n.id && !p.assigns(g.ID, n.id) && g.assignedVote(p)
	switch {
	case replaced || missedRemoval || !g.votes():
		if !g.standby.Swap(true) {
			poke(n.rehost)
			poke(n.rerouted)
		}
	case leader != "" && g.FeatureVersion() >= featureV2:
		g.standby.Store(false)
	}
}

func (g *Group) votes() bool { return !g.abstains.Load() && hasVoter(g.servers(), g.node.id) }
