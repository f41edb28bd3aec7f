package raftfsm

import (
	"time"

	"github.com/hashicorp/raft"
)

// succession moves a group's leadership when another voter would serve better. It is used by
// the goroutine of keepMembers only.
type succession struct {
	group *Group

	term    uint64    // in which this node was last seen to serve
	serving time.Time // since when

	attempt  time.Time // the last attempt to transfer, or the start
	failures int       // in a row; each pauses writes, so they back off
}

const (
	transferPause    = 3 * time.Second // between two transfers of a leader that serves
	maxTransferShift = 4               // doublings of that

	replayGrace = 100 * time.Millisecond // for a new leader to apply what is committed
)

func (s *succession) due() bool { return time.Since(s.attempt) > transferPause<<s.failures }

// record takes the outcome of a transfer.
func (s *succession) record(err error) {
	if s.attempt = time.Now(); err == nil {
		s.failures = 0
		return
	}
	s.failures = min(s.failures+1, maxTransferShift)
	s.group.node.log.Debug("leadership transfer failed", "group", s.group.ID, "error", err)
}

// spread hands over to the voter whose turn it is.
func (s *succession) spread() {
	if !s.due() {
		return
	}
	if next, ok := s.group.betterLeader(); ok {
		s.record(s.group.transfer(next))
	}
}

// yieldIfUnreachable resigns if most voters cannot connect to this node. Its own connections may
// keep it the leader, while they cannot forward a command.
func (s *succession) yieldIfUnreachable() {
	g := s.group
	if term := g.ready.Load(); term != s.term {
		s.term, s.serving = term, time.Now()
	}
	if time.Since(s.serving) > unpolledAfter && s.due() && !g.node.inbound.reachedByMajority(g.voters(), g.node.id) {
		g.node.log.Warn("giving up leadership because the other voters cannot connect to this node's peer port", "group", g.ID)
		s.record(g.resign())
	}
}

// yieldIfReplaying is called while this node does not serve. It may have been elected, and still
// be applying its log.
func (s *succession) yieldIfReplaying() {
	g := s.group
	commit := g.raft.CommitIndex()
	applied := func() bool { return g.fsm.applied.value.Load() >= commit }
	if g.raft.State() == raft.Leader && !g.pollFor(replayGrace, readRetry, applied) {
		g.yieldToReadyVoter()
	}
}

// yieldToReadyVoter hands over to a voter that has applied what is committed, if this node has not.
func (g *Group) yieldToReadyVoter() {
	commit := g.raft.CommitIndex() // may be that of a no-op, which is not applied
	next, found := g.successor(g.eligibleVoters())
	if !found || next.applied+1 < commit || next.applied <= g.fsm.applied.value.Load() || g.Leads() {
		return
	}
	if err := g.transfer(next.Member); err != nil {
		g.node.log.Debug("leadership transfer failed", "group", g.ID, "error", err)
	}
}

// betterLeader returns the voter whose turn it is to lead, so that the leaders of several groups
// sit on different nodes, if it can take over now.
func (g *Group) betterLeader() (Member, bool) {
	turn, ok := g.preferredLeader()
	if !ok {
		turn, ok = g.defaultLeader()
	}
	return turn, ok && g.canTakeOver(turn)
}

// defaultLeader returns the voter that should lead while the cluster has no placement.
func (g *Group) defaultLeader() (Member, bool) {
	voters := g.voters()
	turn := voters[int(g.ID)%len(voters)]
	if eligible := g.eligibleVoters(); g.node.IsDrained(turn.ID) && len(eligible) > 0 {
		turn = eligible[int(g.ID)/len(voters)%len(eligible)] // the other nodes keep their own groups
	}
	return turn, g.node.Groups() > 1 && !g.node.placed.Load()
}

// canTakeOver reports whether leadership may be transferred to a voter now. Eligibility is
// checked again after the probe, during which the voter may have been drained.
func (g *Group) canTakeOver(m Member) bool {
	n := g.node
	return m.ID != n.id && n.eligible(m.ID) && g.keepsUp(m) && !g.route.progressOf(m).cutOff && n.eligible(m.ID)
}
