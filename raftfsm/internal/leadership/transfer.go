// Package leadership decides which node leads a group: it transfers leadership, spreads leaders
// over the nodes, keeps a drained node from leading, and speeds up elections.
//
// A transfer pauses the log, waits until the successor has all of it, and tells it to start an
// election (Ongaro's dissertation, 3.10). Raft's own transfer is not used: once it has failed,
// another one in the same term can block the leader's log for good (hashicorp/raft#696).
package leadership

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
)

// Group transfers the leadership of one replica.
type Group struct {
	*replica.Replica
	Registry *registry.Registry
	Progress func(group uint32, node cluster.Member) monitor.Progress
	Peers    rpc.Client
	Stalls   Stalls
}

const (
	transferPoll   = time.Millisecond
	connectLimit   = time.Second           // to wait for a successor to open its connections
	closeEnough    = 64                    // entries that a node may lack and still count as caught up
	successorGrace = 20 * time.Millisecond // to wait for a better successor after a good enough one has replied
)

// Transfer hands leadership to a voter. It returns nil once this node no longer leads, and pauses
// writes for at most six election timeouts.
//
// There is no leader lease in this term afterwards: the election does not wait for it, and may
// start even if the transfer seems to have failed.
func (g *Group) Transfer(to cluster.Member) error { return g.transfer(to, nil) }

// transfer is Transfer with a last check, which may be nil. That runs when the log has stopped growing.
func (g *Group) transfer(to cluster.Member, check func() error) error {
	term, timeout := g.Term(), g.Raft.ReloadableConfig().ElectionTimeout
	if !g.IsLeader() {
		return raft.ErrNotLeader
	}
	g.connect(to)
	if !g.Pause.Begin() {
		return raft.ErrLeadershipTransferInProgress
	}
	defer g.Pause.End()
	id := raft.ServerID(to.ID)
	deposed := func() bool { return !g.IsLeader() || g.Term() != term }
	match := func() uint64 { return g.Transport.Follower(id, term).Match }
	upToDate := func() bool {
		last, err := g.Log.LastIndex()
		return deposed() || err == nil && match() >= last
	}
	// With slow disks the entries in flight take several syncs, so a successor that is making
	// progress gets a second wait.
	before := match()
	if !wait.Until(g.Context, 2*timeout, transferPoll, upToDate) &&
		(match() == before || !wait.Until(g.Context, 2*timeout, transferPoll, upToDate)) {
		return fmt.Errorf("node %s has not received the whole log in time", to.ID)
	}
	if deposed() {
		return raft.ErrLeadershipLost
	}
	if check != nil {
		if err := check(); err != nil {
			return err
		}
	}
	var failure atomic.Pointer[error]
	go func() { // ends within transport.RPCTimeout
		if err := g.Transport.StartElection(id, raft.ServerAddress(to.PeerAddr), term); err != nil {
			failure.Store(&err)
		}
	}()
	wait.Until(g.Context, 2*timeout, transferPoll, func() bool { return deposed() || failure.Load() != nil })
	switch err := failure.Load(); {
	case deposed():
		return nil
	case err != nil:
		return fmt.Errorf("node %s could not be told to take over: %w", to.ID, *err)
	}
	return errors.New("leadership transfer timeout")
}

// connect has both nodes open the connections for a transfer while writes still run. If that fails,
// the election opens them.
func (g *Group) connect(to cluster.Member) {
	go func() { // ends within transport.RPCTimeout
		_ = g.Transport.ConnectTo(raft.ServerID(to.ID), raft.ServerAddress(to.PeerAddr))
	}()
	_, _ = g.Peers.Call(to, rpc.Connect, rpc.GroupBody(g.ID), connectLimit)
}

// logFailure logs the error of a transfer that will be tried again.
func (g *Group) logFailure(err error) {
	if err != nil {
		g.Env.Log.Debug("leadership transfer failed", "group", g.ID, "error", err)
	}
}

// Rotate hands leadership to the next voter that can take over.
func (g *Group) Rotate() error {
	voters := g.Voters()
	self := cluster.Index(voters, g.Env.NodeID)
	for i := range voters {
		if next := voters[(self+1+i)%len(voters)]; g.canTakeOver(next) {
			return g.Transfer(next)
		}
	}
	if slices.ContainsFunc(cluster.Without(voters, g.Env.NodeID), g.drained) {
		return errors.New("every other voter is drained or has not caught up, or cannot reach a majority")
	}
	return errors.New("no other voter has caught up and can reach a majority")
}

// Resign hands leadership to the best successor. Raft's own choice goes by log index alone,
// which in an idle group may pick a dead node.
func (g *Group) Resign() error {
	next, found := g.successor(g.eligibleVoters())
	if !found { // a drained node would be elected anyway, after an outage
		next, found = g.successor(slices.DeleteFunc(g.Registry.Staying(g.Servers()), func(m cluster.Member) bool { return !g.drained(m) }))
	}
	if !found {
		return errors.New("no other voter is up to take over the leadership")
	}
	return g.Transfer(next.Member)
}

// ResignToPreferred is Resign, but tries the placement's preferred leader first.
func (g *Group) ResignToPreferred() error {
	if next, ok := g.preferredLeader(); ok && g.canTakeOver(next) {
		return g.Transfer(next)
	}
	return g.Resign()
}

// resignLimit bounds how long a stopping node looks for successors.
const resignLimit = 2*time.Second + connectLimit

// ResignAll is part of a graceful shutdown. It spares clients the wait for an election.
func ResignAll(groups []*Group) {
	limit, done := time.After(resignLimit), rpc.FanOut(groups, func(g *Group) bool {
		g.resignBeforeStop()
		return true
	})
	for range groups {
		select {
		case <-done:
		case <-limit:
			return
		}
	}
}

// resignBeforeStop also waits for a transfer that is under way, which the stop would cut short.
func (g *Group) resignBeforeStop() {
	for g.ServingTerm() != 0 && len(g.Servers()) > 1 {
		err := g.Resign()
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) || !wait.Sleep(g.Context, cluster.RetryDelay) {
			g.logFailure(err)
			return
		}
	}
}

// YieldToReadyVoter hands over to a voter that has applied what is committed, if this node has not.
func (g *Group) YieldToReadyVoter() {
	commit := g.Raft.CommitIndex() // may be that of a no-op, which is not applied
	if next, found := g.successor(g.eligibleVoters()); found && next.Applied+1 >= commit && next.Applied > g.Applied() && !g.Leads() {
		g.logFailure(g.Transfer(next.Member))
	}
}

// successor picks the voter, other than this node, that can win an election and has applied the most.
// One that yields is the last resort: when all nodes leave, one of them has to remove the others.
func (g *Group) successor(voters []cluster.Member) (best monitor.Progress, found bool) {
	candidates, commit := cluster.Without(voters, g.Env.NodeID), g.Raft.CommitIndex()
	results := rpc.FanOut(candidates, func(m cluster.Member) monitor.Progress { return g.Progress(g.ID, m) })
	var enough <-chan time.Time
	for range candidates {
		select {
		case p := <-results:
			if p.Err != nil || p.CutOff || found && !isBetterSuccessor(p, best) {
				continue
			}
			best, found = p, true
			if !p.Yields && p.Applied+closeEnough >= commit {
				enough = time.After(successorGrace)
			}
		case <-enough:
			return best, true
		}
	}
	return best, found
}

func isBetterSuccessor(p, than monitor.Progress) bool {
	if p.Yields != than.Yields {
		return than.Yields
	}
	return p.Applied > than.Applied
}

func (g *Group) drained(m cluster.Member) bool { return g.Registry.IsDrained(m.ID) }

func (g *Group) eligibleVoters() []cluster.Member {
	return slices.DeleteFunc(g.Voters(), func(m cluster.Member) bool { return !g.Registry.MayLead(m.ID) })
}

// preferredLeader returns the voter that the placement names, if it may lead.
func (g *Group) preferredLeader() (cluster.Member, bool) {
	p, voters := g.Registry.Placement(), g.eligibleVoters()
	if i := cluster.Index(voters, p.Leaders[g.ID]); i >= 0 && p.Assigns(g.ID, voters[i].ID) {
		return voters[i], true
	}
	return cluster.Member{}, false
}

// probeSuccessor returns a voter's progress, and whether it can take over. It checks eligibility
// again after the probe, during which the voter may have been drained.
func (g *Group) probeSuccessor(m cluster.Member) (p monitor.Progress, ok bool) {
	if m.ID == g.Env.NodeID || !g.Registry.MayLead(m.ID) {
		return p, false
	}
	p, ok = g.keepsUp(m)
	return p, ok && !p.CutOff && !p.Yields && g.Registry.MayLead(m.ID)
}

func (g *Group) canTakeOver(m cluster.Member) bool {
	_, ok := g.probeSuccessor(m)
	return ok
}

// CaughtUp reports whether a node is up and close to this node's commit index, in entries or in time.
func (g *Group) CaughtUp(m cluster.Member) bool {
	commit, p := g.Raft.CommitIndex(), g.Progress(g.ID, m)
	if p.Err != nil || p.Applied == 0 {
		return false
	}
	if p.Applied+closeEnough >= commit {
		return true
	}
	_, ok := g.keepsUp(m)
	return ok
}

// keepsUp reports whether a node applies, within monitor.ProbeTimeout, what this one has applied now.
func (g *Group) keepsUp(m cluster.Member) (last monitor.Progress, ok bool) {
	target := g.Applied()
	ok = wait.Until(g.Context, monitor.ProbeTimeout, cluster.RetryDelay, func() bool {
		last = g.Progress(g.ID, m)
		return last.Err != nil || last.Applied >= target
	})
	return last, ok && last.Err == nil
}
