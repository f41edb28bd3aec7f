package raftfsm

// Leader returns the ID of the group's leader, or "" if none is known, and the current
// term. It is much cheaper than Status.
func (g *Group) Leader() (id string, term uint64) {
	_, leader := g.raft.LeaderWithID()
	return string(leader), g.raft.CurrentTerm()
}
