package raftfsm

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// Every node periodically asks all others for their feature versions and clocks.
const (
	surveyInterval = time.Second
	surveyGrace    = 50 * time.Millisecond  // how long a new leader waits for answers it can do without
	maxSyncDelay   = 500 * time.Millisecond // a slower answer is too imprecise to set a clock by
)

// report is a node's reply to verbSurvey.
type report struct {
	Supported int                   `json:"supported"` // highest feature version of its binary
	Allowed   int                   `json:"allowed"`   // the same, limited by MaxFeatureVersion
	Wall      int64                 `json:"wall"`      // Unix ms
	Groups    map[uint32]groupClock `json:"groups"`    // those whose log time it knows
}

type groupClock struct {
	LogTime int64  `json:"time"` // µs
	Leader  bool   `json:"leader,omitempty"`
	Applied uint64 `json:"applied,omitempty"` // for witness.go
}

// surveyAnswer is what a survey learned of one node. The report is zero if the node did
// not answer.
type surveyAnswer struct {
	report
	node           Member
	sent, received time.Duration // on the local monotonic clock
}

func (a surveyAnswer) wall() span {
	s := measured(a.Wall*1000, a.sent, a.received)
	s.hi += 1000 // Wall is truncated
	return s
}

// survey has an answer for every known node, this one included, by id.
type survey map[string]surveyAnswer

func (n *Node) report() report {
	r := report{Supported: LatestFeatureVersion, Allowed: n.allowedFeatureVersion(), Wall: n.cfg.clock.wall(), Groups: map[uint32]groupClock{}}
	for _, g := range n.allGroups() {
		if us, synced := g.clock.micros(); synced {
			r.Groups[g.ID] = groupClock{us, g.Leads(), g.fsm.applied.value.Load()}
		}
	}
	return r
}

// knownNodes returns the nodes in the registry or in any group's configuration, by id.
func (n *Node) knownNodes() map[string]Member {
	nodes := map[string]Member{}
	for _, g := range n.allGroups() {
		if g.standby.Load() { // its configuration may be ancient
			continue
		}
		for _, s := range g.raft.GetConfiguration().Configuration().Servers {
			if g.ID == MetaGroup || !n.hasTombstone(string(s.ID)) { // an abandoned group cannot drop a node
				nodes[string(s.ID)] = Member{ID: string(s.ID), PeerAddr: string(s.Address)}
			}
		}
	}
	for _, m := range n.Members() {
		nodes[m.ID] = m
	}
	nodes[n.id] = n.self()
	return nodes
}

// survey asks all nodes and waits for at most timeout. If quorumOf is not nil, it waits
// only surveyGrace more once a majority of that group has answered.
func (n *Node) survey(timeout time.Duration, quorumOf *Group) survey {
	nodes, s := n.knownNodes(), survey{}
	answers := make(chan surveyAnswer, len(nodes))
	for id, m := range nodes {
		s[id] = surveyAnswer{node: m}
		if id != n.id {
			n.askForReport(m, answers)
		}
	}
	s[n.id] = surveyAnswer{node: n.self(), sent: n.cfg.clock.monotonic(), report: n.report(), received: n.cfg.clock.monotonic()}
	limit := time.NewTimer(timeout)
	defer limit.Stop()
	for range len(nodes) - 1 {
		if quorumOf != nil {
			if _, ok := s.majorityWall(quorumOf.voters()); ok {
				quorumOf = nil
				limit.Reset(surveyGrace)
			}
		}
		select {
		case a := <-answers:
			s[a.node.ID] = a
		case <-limit.C:
			return s
		case <-n.ctx.Done():
			return s
		}
	}
	return s
}

// unknownVerbText ends the error with which release 0.1.0 answers verbSurvey.
const unknownVerbText = "this node runs an older coordd"

func (n *Node) askForReport(m Member, answers chan<- surveyAnswer) {
	a := surveyAnswer{node: m, sent: n.cfg.clock.monotonic()}
	// State hashes are exchanged only with fellow voters, and only once an entry has been applied.
	if n.placed.Load() || n.Group(MetaGroup).fsm.applied.value.Load() == 0 {
		n.contacts.asked(m.ID)
	}
	n.caller.Go(memberAddressee(m), verbSurvey, nil, func(b []byte, err error) {
		a.received = n.cfg.clock.monotonic()
		var r report
		if err == nil && json.Unmarshal(b, &r) == nil {
			a.report = r
			n.noteReport(m.ID, r)
		} else if err != nil && strings.HasSuffix(err.Error(), unknownVerbText) {
			a.report = report{Supported: featureV1, Allowed: featureV1}
		}
		if a.Supported != 0 {
			n.contacts.heard(m.ID)
		}
		answers <- a
	})
}

// noteReport records how far a node has applied. With a placement, it may
// share no group with this one.
func (n *Node) noteReport(id string, r report) {
	if !n.placed.Load() {
		return
	}
	for group, g := range r.Groups {
		n.witness.note(id, group, g.Applied)
	}
}

// keepSurveying hands a new survey to every group each surveyInterval until the node closes.
func (n *Node) keepSurveying() {
	t := time.NewTicker(surveyInterval)
	defer t.Stop()
	for skewed := false; ; {
		select {
		case <-n.ctx.Done():
			return
		case <-t.C:
		}
		s := n.survey(surveyInterval, nil)
		skewed = n.logClockSkew(s, skewed)
		n.lastSurvey.Store(&s)
		n.introduce(s)
		for _, g := range n.allGroups() {
			poke(g.surveyed)
		}
	}
}

// followSurveys acts on each survey until the group closes: a follower sets its clock,
// and the leader raises the feature version and corrects wall time.
func (g *Group) followSurveys() {
	var pending int64 // the wall step that the previous survey called for
	for {
		select {
		case <-g.closed:
			return
		case <-g.surveyed:
		}
		s := *g.node.lastSurvey.Load()
		if !g.Leads() {
			if pending = 0; g.raft.State() != raft.Leader {
				g.syncClock(s)
			}
			continue
		}
		err := g.raiseFeatureVersion(s)
		// Two surveys in a row must call for a step, so that a brief glitch has no effect.
		step := g.wallError(s)
		if err == nil && abs(step-pending) < abs(step)/2 {
			err, step = g.stepWallTime(step), 0
		}
		pending = step
		if err != nil {
			g.node.log.Debug("feature version or wall time not updated", "group", g.ID, "error", err)
		}
	}
}

// syncClock sets the group's clock by the leader's or, if it is not in sync yet, by that
// of any node that is. It reports whether the clock is in sync.
func (g *Group) syncClock(s survey) bool {
	_, synced := g.clock.micros()
	for id, a := range s {
		c, ok := a.Groups[g.ID]
		if ok && id != g.node.id && (c.Leader || !synced) && a.received-a.sent <= maxSyncDelay {
			g.clock.sync(measured(c.LogTime, a.sent, a.received))
			synced = true
		}
	}
	return synced
}
