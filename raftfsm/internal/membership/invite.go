package membership

import (
	"context"
	"errors"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/bootstrap"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// settledAfter is how long a node of another cluster must be at an address for the calls to end. A rebuild
// may take several attempts.
const settledAfter = 5 * time.Minute

// Inviter keeps a first node from creating a second cluster when it is rebuilt after its removal. Such a
// node has no join list, and finds its cluster only if that calls its address. So it records the address
// while it is a member, and the others go on calling until some node has settled there.
type Inviter struct {
	*View
	// BootstrapsAlone says that this node would create a cluster at its address on an empty directory.
	BootstrapsAlone bool
	ClusterID       func() string
	Link            *peer.Link

	foreign map[string]time.Duration // by the removed node's ID, how long another cluster's has answered
}

// Run returns when the node stops.
func (i *Inviter) Run() {
	// The calls name no cluster, which would keep any empty node with self-repair from bootstrapping.
	caller := rpc.Dialer{Link: i.Link, Self: func() peer.Identity { return peer.Identity{Node: i.Self.ID} }}.NewClient()
	defer caller.Close()
	i.foreign = map[string]time.Duration{}
	wait.EveryTick(i.Context, monitor.SurveyInterval, func() {
		for id, addr := range i.Registry.FirstNodes() {
			if i.Registry.IsRemoved(id) && !i.inMetaGroup(id) && i.invite(caller, id, addr) {
				i.record(id, "")
			}
		}
	})
}

// invite calls the address of a removed node, and reports whether another node has settled there.
func (i *Inviter) invite(caller rpc.Client, removed, addr string) (taken bool) {
	defer caller.Redial() // keeps no connection to a node of another cluster
	found, err := bootstrap.Invite(caller, addr, bootstrap.Invitation{Cluster: i.ClusterID(), From: i.Self.PeerAddr})
	otherCluster := found.Cluster != "" && found.Cluster != i.ClusterID()
	if otherCluster || errors.Is(err, peer.ErrUnproven) {
		i.foreign[removed] += monitor.SurveyInterval
		return i.foreign[removed] >= settledAfter
	}
	delete(i.foreign, removed)
	return found.Cluster != "" && found.Node != removed
}

// RecordAddress brings this node's own record up to date. A cluster of one needs none.
func (i *Inviter) RecordAddress() {
	addr := ""
	if i.BootstrapsAlone {
		addr = i.Self.PeerAddr
	}
	current := i.Registry.FirstNode(i.Self.ID) == addr
	if !current && len(i.Groups.Servers(meta)) > 1 && !i.Registry.IsRemoved(i.Self.ID) {
		i.record(i.Self.ID, addr)
	}
}

func (i *Inviter) record(id, addr string) {
	if i.metaLeader().ID == "" {
		return
	}
	ctx, cancel := context.WithTimeout(i.Context, cluster.ChangeTimeout)
	defer cancel()
	_ = i.Registry.SetFirstNode(ctx, id, addr) // the next round tries again
}
