package node

import "coordd/ring"

// countUndeclared implements script.Config.Undeclared. Every replica runs a script that
// may write, so only the leader counts it.
func (n *Node) countUndeclared(keys [2]string, readOnly bool) {
	if !n.wired.Load() {
		return
	}
	if leader, _ := n.leaderOf(n.shards.Map().Owner(ring.SlotOf(keys[1]))); readOnly || leader == n.raft.ID() {
		n.handler.CountUndeclared(keys)
	}
}
