package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
)

// Leadership is what a Reconciler needs of a group's leadership; see leadership.Group.
type Leadership interface {
	CaughtUp(cluster.Member) bool
	Resign() error
	ResignToPreferred() error
}

// Reconciler moves the configuration of a group toward the registry while this node leads it.
// A new node is a learner until it has caught up. One goroutine uses it.
type Reconciler struct {
	*View
	Replica    *replica.Replica
	Leadership Leadership

	warned time.Time
}

// Step makes at most one change, and reports whether there was nothing to do.
func (c *Reconciler) Step() (settled bool) {
	changed, err := c.dropRemoved()
	if postponed := err; !changed { // a removal that has to wait must not hold up a replacement
		changed, err = c.reconcile()
		err = cmp.Or(err, postponed)
	}
	if c.Replica.ID == meta {
		err = cmp.Or(err, Placer{c.View}.reassignRemoved())
	}
	if err != nil && !leaderChanged(err) && time.Since(c.warned) > cluster.ChangeTimeout {
		c.Log.Warn("membership could not be changed", "group", c.Replica.ID, "error", err)
		c.warned = time.Now()
	}
	return !changed && err == nil
}

// leaderChanged reports whether err only means that the next leader has to make the change.
func leaderChanged(err error) bool {
	return errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrLeadershipLost) ||
		errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrRaftShutdown)
}

// dropRemoved takes out one node with a tombstone. It checks the quorum again: a voter may have
// died since the tombstone was written.
func (c *Reconciler) dropRemoved() (changed bool, err error) {
	r := c.Replica
	for _, id := range c.Registry.Removed() {
		// The meta group goes last: a node that leads another group needs the registry to
		// learn that it must resign.
		if id == c.Self.ID || !cluster.HasServer(r.Servers(), id) || r.ID == meta && c.inDataGroup(id) || c.awaitsHandover(id) {
			continue
		}
		if err = c.checkQuorumWithout(r.ID, id, r.Voters()); err == nil {
			c.awaitWithdrawal(id)
			return true, r.Await(r.Raft.RemoveServer(raft.ServerID(id), 0, cluster.ChangeTimeout))
		}
		err = fmt.Errorf("node %s keeps its vote for now: %w", id, err)
	}
	if c.Registry.IsRemoved(c.Self.ID) && !c.awaitsHandover(c.Self.ID) {
		err = c.Leadership.Resign()
		return err == nil, err
	}
	return false, err
}

// withdrawalTimeout is how long a node that is being removed may take to answer its clients.
const withdrawalTimeout = 3 * time.Second

// awaitWithdrawal lets a running node stop serving before it is cut off from this group. With a placement
// it needs no replicas to serve, so only the meta group waits.
func (c *Reconciler) awaitWithdrawal(id string) {
	m, known := c.Groups.Nodes()[id]
	cutsOff := c.Replica.ID == meta || !c.Groups.Placed()
	if known && cutsOff && c.Health.Silent(id) <= monitor.DownAfter {
		_, _ = c.Peers.Call(m, rpc.Withdraw, nil, withdrawalTimeout) // it may be down
	}
}

// awaitsHandover reports whether a node that is being removed is up and has not been replaced yet.
func (c *Reconciler) awaitsHandover(id string) bool {
	r := c.Replica
	return !c.Registry.AssignedVote(c.Registry.Placement(), r.ID, r.Servers()) && c.responds(r.ID, c.Groups.Nodes()[id])
}

// reconcile makes at most one change toward the registry's members and placement.
func (c *Reconciler) reconcile() (changed bool, err error) {
	r, term := c.Replica, c.Replica.ServingTerm()
	// A lagging registry would undo the changes of an earlier leader.
	if c.matches() || r.ID != meta && c.Registry.SyncBriefly(c.Context) != nil {
		return false, nil
	}
	if s, found := c.addresses().nextChange(); found {
		return true, c.setServer(s)
	}
	p := c.Registry.Placement()
	if s, found := c.nextAddition(p, term); found {
		return true, c.setServer(s)
	}
	return c.dropReplica(p)
}

func (c *Reconciler) setServer(s cluster.Server) error {
	add := c.Replica.Raft.AddNonvoter
	if s.Voter {
		add = c.Replica.Raft.AddVoter
	}
	return c.Replica.Await(add(raft.ServerID(s.ID), raft.ServerAddress(s.PeerAddr), 0, cluster.ChangeTimeout))
}

// matches reports whether the configuration matches the local registry.
func (c *Reconciler) matches() bool {
	group, p, servers := c.Replica.ID, c.Registry.Placement(), c.Replica.Servers()
	_, moved := c.addresses().nextChange()
	return !moved && len(c.surplus(p)) == 0 && !slices.ContainsFunc(c.Registry.Members(), func(m cluster.Member) bool {
		return p.Assigns(group, m.ID) && !cluster.HasVoter(servers, m.ID) || group == meta && !cluster.HasServer(servers, m.ID)
	})
}

func (c *Reconciler) addresses() addressPlan {
	return addressPlan{servers: c.Replica.Servers(), members: c.Registry.Members(), reaches: c.reaches}
}

// nextAddition returns a learner to add, or a voter that has caught up as a learner in this term. If a
// learner's address is taken, it returns the change that frees it.
func (c *Reconciler) nextAddition(p *registry.Record, term uint64) (_ cluster.Server, found bool) {
	r, servers := c.Replica, c.Replica.Servers()
	for _, m := range c.Registry.Members() {
		switch assigned := p.Assigns(r.ID, m.ID); {
		case !cluster.HasServer(servers, m.ID):
			// With a placement, the node first has to create its replica.
			if r.ID == meta || assigned && (!c.Groups.Placed() || c.responds(r.ID, m)) {
				if change, possible := c.addresses().stepToward(cluster.Server{ID: m.ID, PeerAddr: m.PeerAddr}); possible {
					return change, true
				}
			}
		case assigned && !cluster.HasVoter(servers, m.ID) && c.Leadership.CaughtUp(m) && r.ServingTerm() == term:
			return cluster.Server{ID: m.ID, PeerAddr: m.PeerAddr, Voter: true}, true
		}
	}
	return cluster.Server{}, false
}

// surplus returns the servers to be removed or, in the meta group, demoted.
func (c *Reconciler) surplus(p *registry.Record) []cluster.Server {
	group := c.Replica.ID
	return slices.DeleteFunc(c.Replica.Servers(), func(s cluster.Server) bool { return p.Assigns(group, s.ID) || group == meta && !s.Voter })
}

// dropReplica takes out one surplus server. A voter stays until its replacements vote and a
// majority of the others is up. The leader goes last, by transferring leadership.
func (c *Reconciler) dropReplica(p *registry.Record) (changed bool, err error) {
	r := c.Replica
	replaced, drop := c.Registry.AssignedVote(p, r.ID, r.Servers()), r.Raft.RemoveServer
	if r.ID == meta {
		drop = r.Raft.DemoteVoter
	}
	for _, s := range c.surplus(p) {
		if s.ID == c.Self.ID || s.Voter && !replaced {
			continue
		}
		if err = c.checkQuorumWithout(r.ID, s.ID, r.Voters()); err == nil {
			return true, r.Await(drop(raft.ServerID(s.ID), 0, cluster.ChangeTimeout))
		}
	}
	if err != nil || !replaced || p.Assigns(r.ID, c.Self.ID) {
		return false, err
	}
	return true, c.Leadership.ResignToPreferred()
}
