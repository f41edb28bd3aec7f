package node

import "context"

// Leave answers the running commands, disconnects the clients and removes the node from the
// cluster. The clients go first, because a node that has left can answer nothing. The caller
// then calls Close.
func (n *Node) Leave(ctx context.Context) error {
	defer n.skipLeave.Store(true)
	n.wire.Drain(drainTimeout)
	return n.raft.LeaveBeforeClose(ctx)
}

// stopServing begins a requested shutdown, while the background tasks still run.
func (n *Node) stopServing() {
	n.wire.Drain(drainTimeout)
	if n.settings.LeaveOnShutdown != "yes" || n.skipLeave.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(n.running, n.settings.RequestTimeout)
	defer cancel()
	if err := n.raft.LeaveBeforeClose(ctx); err != nil {
		n.log.Warn("stopping without having left the cluster; keep the data directory, which the cluster may need", "reason", err)
		return
	}
	n.log.Info("left the cluster; to add this node again, start it with --join and another --dir")
}
