package leadership

import (
	"errors"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
)

// Balancer moves a group's leadership when another voter would serve better. One goroutine uses it.
type Balancer struct {
	group   *Group
	inbound *monitor.Inbound
	spreads func() bool

	term      uint64        // in which this node was last seen to serve
	unreached time.Duration // in that term; counted in checks, so that a pause of this process adds nothing

	attempt  time.Time // the last attempt to transfer, or the start
	failures int       // in a row; each pauses writes, so they back off
}

const (
	transferPause    = 3 * time.Second // between two transfers of a leader that serves
	maxTransferShift = 4               // doublings of that

	yieldAfter = 3 * monitor.SurveyInterval // without being reached by a majority

	replayGrace = 100 * time.Millisecond // for a new leader to apply what is committed
)

// NewBalancer returns the Balancer of g. spreads reports whether groups that have no preferred
// leader should take turns among their voters.
func NewBalancer(g *Group, inbound *monitor.Inbound, spreads func() bool) *Balancer {
	return &Balancer{group: g, inbound: inbound, spreads: spreads, attempt: time.Now()}
}

func (b *Balancer) due() bool { return time.Since(b.attempt) > transferPause<<b.failures }

// record takes the outcome of a transfer.
func (b *Balancer) record(err error) {
	b.attempt, b.failures = time.Now(), min(b.failures+1, maxTransferShift)
	if b.group.logFailure(err); err == nil {
		b.failures = 0
	}
}

// Spread hands over to the voter whose turn it is, so that leaders sit on different nodes.
func (b *Balancer) Spread() {
	g := b.group
	if !b.due() {
		return
	}
	next, ok := g.preferredLeader()
	if !ok && b.spreads() {
		voters := g.Voters()
		next, ok = voters[int(g.ID)%len(voters)], true
		if eligible := g.eligibleVoters(); g.drained(next) && len(eligible) > 0 {
			next = eligible[int(g.ID)/len(voters)%len(eligible)] // the other nodes keep their own groups
		}
	}
	if !ok {
		return
	}
	if next.ID == g.Env.NodeID || !b.caughtUp() { // first, so that the successor must have finished a slow command too
		return
	}
	if p, able := g.probeSuccessor(next); able && p.CPU != monitor.CPUStarved {
		b.record(g.transfer(next, b.checkApplied))
	}
}

var errSlowCommand = errors.New("a slow command is running")

// checkApplied calls a transfer off if a slow command has entered the log since Spread looked. The log is paused.
func (b *Balancer) checkApplied() error {
	g := b.group
	committed := func() bool { return g.Raft.CommitIndex() >= g.Raft.LastIndex() }
	if !wait.Until(g.Context, g.Env.ElectionTimeout, transferPoll, committed) || !b.caughtUp() {
		return errSlowCommand
	}
	return nil
}

// caughtUp reports whether this node soon applies what is committed. During a slow command a new
// leader could not serve, and would confirm no renewals.
func (b *Balancer) caughtUp() bool {
	g, commit := b.group, b.group.Raft.CommitIndex()
	return wait.Until(g.Context, replayGrace, transferPoll, func() bool { return g.Applied() >= commit })
}

// YieldIfUnreachable resigns if most voters cannot connect to this node. Its own connections may
// keep it the leader, while they cannot forward a command. It must be called every cluster.MembershipInterval.
func (b *Balancer) YieldIfUnreachable() {
	g := b.group
	if term := g.ServingTerm(); term != b.term || b.inbound.ReachedByMajority(g.Voters(), g.Env.NodeID) {
		b.term, b.unreached = term, 0
		return
	}
	b.unreached += cluster.MembershipInterval
	if b.unreached >= yieldAfter && b.due() {
		g.Env.Log.Warn("giving up leadership because the other voters cannot connect to this node's peer port", "group", g.ID)
		b.record(g.Resign())
	}
}

// YieldIfReplaying is called while this node does not serve. It may have been elected, and still
// be applying its log.
func (b *Balancer) YieldIfReplaying() {
	if b.group.IsLeader() && !b.caughtUp() {
		b.group.YieldToReadyVoter()
	}
}
