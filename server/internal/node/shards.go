package node

import (
	"iter"
	"time"

	"coordd/commands/shard"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

func (n *Node) wireShards() {
	n.shards.Configure(shards.Config{
		EngineChanged: n.blocker.ReplicaChanged,
		Deliver:       n.outlet(), Decoders: effectDecoders(), StaleReads: n.settings.Reads == "stale", Log: n.log,
		AfterRead: n.confirmUsersForRead,
	})
	for name, serve := range n.shards.Calls() {
		n.onCall(name, serve)
	}
	n.onMeta(shards.MapName, func(_, value string) {
		if err := n.shards.SetMap(value); err != nil {
			n.fail(err)
		}
	})
	n.background(n.shards.Run)
	n.background(n.reserveDescriptors)
}

// dropMachine releases a replica that has moved elsewhere. An idle node might not collect its
// data for minutes.
func (n *Node) dropMachine(group uint32) {
	n.shards.Drop(group)
	n.evictor.Drop(int(group) - 1)
	if n.opts.GC != nil {
		time.AfterFunc(time.Second, n.opts.GC)
	}
}

// Shards returns the data groups of a started node.
func (n *Node) Shards() *shards.Cluster { return n.shards }

// shard returns the data group with a Raft group ID, hosted or not.
func (n *Node) shard(id int) shard.Group { return n.shards.Group(id - 1) }

// replica returns this node's replica of a data group, if it has one that has caught up.
func (n *Node) replica(id int) (shards.Replica, bool) { return n.shards.Replica(id) }

// hosted yields this node's replicas of data groups.
func (n *Node) hosted() iter.Seq[shards.Replica] { return n.shards.Hosted() }

// led yields the replicas of the data groups that this node leads.
func (n *Node) led() iter.Seq[shards.Replica] {
	return func(yield func(shards.Replica) bool) {
		for r := range n.hosted() {
			if r.Raft.Leads() && !yield(r) {
				return
			}
		}
	}
}

// wallTime is the cluster's time of day. Every group keeps it within milliseconds.
func (n *Node) wallTime() time.Time {
	for r := range n.hosted() {
		return r.Raft.WallTime()
	}
	return n.raft.Group(raftfsm.MetaGroup).WallTime()
}
