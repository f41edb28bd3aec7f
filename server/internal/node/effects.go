package node

import (
	"coordd/commands"
	"coordd/commands/pubsub"
	"coordd/commands/script"
	"coordd/commands/sentinel"
	"coordd/commands/tracking"
)

// outlet passes a group's effects to each consumer in order. group counts from 0.
func (n *Node) outlet() func(group int, e *commands.Effects) {
	listeners := []func(group int, e *commands.Effects){
		n.observe,
		func(_ int, e *commands.Effects) { n.users.Effects(e) },
		n.tracker.Effects, // invalidations must precede replies
		n.hub.Effects,
		func(_ int, e *commands.Effects) { script.ReportRelayed(n.observed, n.table, e) },
		n.blocker.Observe,
		n.changes.Effects,
		n.leases.Effects,
		n.noteApplied,
	}
	return func(group int, e *commands.Effects) {
		for _, listen := range listeners {
			listen(group, e)
		}
	}
}

func (n *Node) pubsubCluster() pubsub.Cluster {
	return pubsub.Cluster{
		Origin: n.raft.ID(), Start: n.raft.Start(), Cluster: n.shards,
		HasLeader: func(group int) bool { return n.raft.Route(uint32(group + 1)).Ready() },
	}
}

func (n *Node) trackingConfig() tracking.Config {
	return tracking.Config{
		Cluster:  n.shards,
		Find:     n.clients.Find,
		MaxKeys:  func() int { return int(n.live.Int("tracking-table-max-keys")) },
		MaxBytes: n.budget.Bytes,
	}
}

// leave drops a connection's tracking state and subscriptions.
func (n *Node) leave(c *commands.Client, ended bool) {
	n.tracker.Leave(c)
	n.hub.Leave(c, ended)
}

// isOwnChannel reports whether a channel is node-local: Sentinel events and cache
// invalidations.
func isOwnChannel(channel string) bool {
	return sentinel.IsChannel(channel) || channel == tracking.Channel
}
