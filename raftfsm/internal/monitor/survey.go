package monitor

import (
	"maps"
	"slices"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/transport"
)

const (
	// SurveyInterval is how often a node asks all others for their status.
	SurveyInterval = time.Second
	// SurveyGrace is how long a new leader waits for answers that it can do without.
	SurveyGrace = 50 * time.Millisecond
	// SkewWarning is the difference between clocks, in ms, that is worth a warning.
	SkewWarning = 1000

	maxSyncDelay    = 500 * time.Millisecond // a slower answer is too imprecise to set a clock by
	idleCompareRate = 30                     // an idle group compares its hashes in one of so many surveys
)

// Answer is one node's part of a survey. The report is zero if the node did not answer.
type Answer struct {
	Report
	Node cluster.Member
}

// Survey has an answer for every known node, including this one, by ID.
type Survey map[string]Answer

// Run surveys the nodes periodically until this one stops.
func (m *Monitor) Run() {
	round, skewed := 0, false
	wait.EveryTick(m.cfg.Context, SurveyInterval, func() {
		checks := m.divergenceChecks(round%idleCompareRate == 0)
		s := m.survey(SurveyInterval, nil, checks)
		for _, c := range checks {
			m.detectDivergence(c, s)
		}
		round, skewed = round+1, m.logClockSkew(s, skewed)
		m.last.Store(&s)
		m.forgetAllBut(s)
		m.cfg.OnSurvey(s)
	})
}

// forgetAllBut drops the records of nodes that are no longer members.
func (m *Monitor) forgetAllBut(members Survey) {
	former := func(id string) bool {
		_, member := members[id]
		return !member
	}
	for _, d := range []*FailureDetector{&m.FailureDetector, &m.surveys} {
		d.mu.Lock()
		maps.DeleteFunc(d.nodes, func(id string, c contact) bool { return former(id) && time.Since(c.asked) > time.Hour })
		d.mu.Unlock()
	}
	m.Inbound.mu.Lock()
	maps.DeleteFunc(m.Inbound.peers, func(id string, p inboundPeer) bool { return former(id) && p.conns == 0 })
	m.Inbound.mu.Unlock()
	m.Witness.mu.Lock()
	maps.DeleteFunc(m.Witness.applied, func(id string, _ map[uint32]uint64) bool { return former(id) })
	m.Witness.mu.Unlock()
}

// Survey asks all nodes now, and waits for at most timeout. If voters is not nil, it waits only
// SurveyGrace more once a majority of them has answered.
func (m *Monitor) Survey(timeout time.Duration, voters []cluster.Member) Survey {
	return m.survey(timeout, voters, nil)
}

func (m *Monitor) survey(timeout time.Duration, voters []cluster.Member, checks []divergenceCheck) Survey {
	nodes, s := slices.Collect(maps.Values(m.cfg.Nodes())), Survey{}
	for _, node := range nodes {
		s[node.ID] = Answer{Node: node}
	}
	s[m.cfg.Self.ID] = Answer{m.report(Request{}), m.cfg.Self}
	nodes = cluster.Without(nodes, m.cfg.Self.ID)
	answers, limit := rpc.FanOut(nodes, func(node cluster.Member) Answer { return m.poll(node, checks) }), time.After(timeout)
	for range nodes {
		if _, ok := s.MajorityWall(voters); ok {
			voters, limit = nil, time.After(SurveyGrace)
		}
		select {
		case a := <-answers:
			s[a.Node.ID] = a
		case <-limit:
			return s
		case <-m.cfg.Context.Done():
			return s
		}
	}
	return s
}

// poll asks one node. It also records an answer that is too late for its survey.
func (m *Monitor) poll(node cluster.Member, checks []divergenceCheck) Answer {
	req := Request{Hashes: map[uint32]fsm.Hashes{}}
	for _, c := range checks {
		if cluster.Index(c.voters, node.ID) >= 0 {
			req.Hashes[c.group] = c.hashes
		}
	}
	// Without a placement only voters are tracked, except while none is known to have applied anything.
	placed, meta := m.cfg.Placed(), m.meta()
	if placed || len(req.Hashes) > 0 || meta == nil || meta.Applied() == 0 {
		m.asked(node.ID)
	}
	if len(req.Hashes) > 0 {
		m.surveys.asked(node.ID)
	}
	report, err := m.Ask(node, req, transport.RPCTimeout)
	if err != nil {
		return Answer{Node: node}
	}
	m.Heard(node.ID)
	if checks != nil {
		m.surveys.Heard(node.ID)
	}
	for group, g := range report.Groups {
		if placed && g.LogTime != 0 { // it may send this node no hashes
			m.Witness.note(node.ID, group, g.Applied)
		}
	}
	return Answer{report, node}
}

// Unanswered reports whether a voter has missed the last periodic survey.
func (m *Monitor) Unanswered(id string) bool { return m.surveys.Silent(id) > SurveyInterval*3/2 }

// meta returns the replica of the meta group, or nil while the node is starting.
func (m *Monitor) meta() *replica.Replica {
	if all := m.cfg.Replicas(); len(all) > 0 && all[0].ID == cluster.MetaGroup {
		return all[0]
	}
	return nil
}

// divergenceCheck is the hashes of a replica, to be compared by the other voters.
type divergenceCheck struct {
	group  uint32
	hashes fsm.Hashes
	voters []cluster.Member
}

func (m *Monitor) divergenceChecks(idleToo bool) (checks []divergenceCheck) {
	for _, r := range m.cfg.Replicas() {
		// The configuration of a replica on standby may list nodes that are long gone.
		if h := r.Hashes(); h.Latest.Index > 0 && !r.Standby.Load() && (idleToo || !m.cfg.Idle.Has(r.ID)) {
			checks = append(checks, divergenceCheck{r.ID, h, r.Voters()})
		}
	}
	return checks
}

// detectDivergence stops a node whose state differs from the majority's, since a wrong answer is
// worse than none.
func (m *Monitor) detectDivergence(c divergenceCheck, s Survey) {
	differ := 0
	for _, v := range c.voters {
		if s[v.ID].Groups[c.group].Verdict == fsm.Differs {
			differ++
		}
	}
	if differ > len(c.voters)/2 {
		m.cfg.OnDivergence(c.group)
	} else if differ > 0 {
		m.cfg.Log.Error("replicas disagree; a node that differs from the majority will stop", "group", c.group, "nodes", differ)
	}
}

func (r Report) wall() clock.Span {
	s := clock.Measured(r.Wall*1000, r.sent, r.received)
	s.Hi += 1000 // Wall is truncated
	return s
}

// LogTime returns the node's log time for a group, if it is known and precise enough.
func (r Report) LogTime(group uint32) (_ clock.Span, ok bool) {
	us := r.Groups[group].LogTime
	return clock.Measured(us, r.sent, r.received), us != 0 && r.received-r.sent <= maxSyncDelay
}

// MajorityWall returns the wall times that no majority of voters contradicts: the median if all
// have answered. ok is false if fewer than a majority have.
func (s Survey) MajorityWall(voters []cluster.Member) (wall clock.Span, ok bool) {
	var los, his []int64
	for _, v := range voters {
		if a := s[v.ID]; a.Wall != 0 {
			w := a.wall()
			los, his = append(los, w.Lo), append(his, w.Hi)
		}
	}
	quorum := len(voters)/2 + 1
	if len(los) < quorum {
		return clock.Span{}, false
	}
	slices.Sort(los)
	slices.Sort(his)
	return clock.Span{Lo: los[len(los)-quorum], Hi: his[quorum-1]}, true
}

// Latest returns the last periodic survey, or nil.
func (m *Monitor) Latest() *Survey { return m.last.Load() }

// ClockOffset returns how far this node's clock was ahead of the majority's in the last survey,
// beyond what network delay can explain.
func (m *Monitor) ClockOffset() (offset time.Duration, ok bool) {
	if s := m.Latest(); s != nil {
		return m.clockOffset(*s)
	}
	return 0, false
}

func (m *Monitor) clockOffset(s Survey) (offset time.Duration, ok bool) {
	wall, ok := s.MajorityWall(m.meta().Voters())
	if !ok {
		return 0, false
	}
	own := s[m.cfg.Self.ID].wall()
	return time.Duration(max(0, own.Lo-wall.Hi)+min(0, own.Hi-wall.Lo)) * time.Microsecond, true
}

// logClockSkew logs when this node's clock starts or stops disagreeing with the majority, and
// returns whether it disagrees now.
func (m *Monitor) logClockSkew(s Survey, skewed bool) bool {
	offset, ok := m.clockOffset(s)
	switch ms := offset.Abs().Milliseconds(); {
	case ok && !skewed && ms >= SkewWarning:
		m.cfg.Log.Warn("this node's clock disagrees with the majority; check NTP", "offset", offset.Truncate(time.Millisecond))
		return true
	case ok && skewed && ms < SkewWarning/2:
		m.cfg.Log.Info("this node's clock agrees with the majority again")
		return false
	}
	return skewed
}
