package node

import (
	"coordd/commands"
	"coordd/commands/lease"
)

func (n *Node) leaseCommands() commands.Group {
	return lease.Commands(lease.Config{Table: func() *commands.Table { return n.table }, FailWaiters: n.blocker.FailWaiters})
}

func (n *Node) newLeaseFollower() *lease.Follower {
	f := lease.NewFollower(lease.FollowerConfig{
		Cluster: n.shards, RequestTimeout: n.settings.RequestTimeout,
		Term: func(index int) uint64 {
			if r, ok := n.replica(index + 1); ok && !n.isIdle(uint32(index+1)) { // an idle group has no attachments
				return r.Raft.LeaderTerm()
			}
			return 0
		},
	})
	n.background(f.Run)
	return f
}
