package extension

import "coordd/internal/wait"

// RaftNode extends raftfsm.Node. It is notified when a replica has applied entries other than ticks,
// when a leader changes, and again and again while a group lacks one.
type RaftNode = *wait.Activity

// LeaseFollower extends lease.Follower. A notification makes it look at once which groups this node leads.
type LeaseFollower = wait.Signal
