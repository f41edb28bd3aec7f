package monitor

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/replica/replicatest"
)

// A leader that was paused has heard of nobody for as long. When it goes on it must
// not have the others' clients forgotten, not even by the next leader.
func TestAPauseIsNoSilenceOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &FailureDetector{}
		ask := func(times int) {
			for range times {
				time.Sleep(SurveyInterval)
				n.asked("other")
			}
		}
		ask(1)
		n.Heard("other")
		ask(1)
		time.Sleep(4 * SurveyInterval)
		if silent := n.SilentFor(3 * SurveyInterval); silent != nil {
			t.Errorf("%v are silent after a pause", silent)
		}
		ask(2)
		if silent := n.SilentFor(3 * SurveyInterval); len(silent) != 1 || n.Silent("other") > 4*SurveyInterval {
			t.Errorf("silent are %v, other for %v", silent, n.Silent("other"))
		}
		n.Heard("other")
		if silent := n.SilentFor(1); silent != nil {
			t.Errorf("%v are silent after an answer", silent)
		}
	})
}

func TestMajorityWall(t *testing.T) {
	for _, c := range []struct {
		walls  []int64 // 0: no answer
		lo, hi int64   // 0: no majority
	}{
		{[]int64{50}, 50, 51},
		{[]int64{50, 90}, 50, 91},
		{[]int64{90, 10, 50}, 50, 51},
		{[]int64{90, 0, 50}, 50, 91},
		{[]int64{90, 0, 0}, 0, 0},
		{[]int64{90, 50, 0, 52, 10}, 50, 53},
	} {
		s, voters := Survey{"non-voter": {Report: Report{Wall: 99}}}, []cluster.Member{}
		for i, wall := range c.walls {
			voters = append(voters, cluster.Member{ID: fmt.Sprint(i)})
			s[fmt.Sprint(i)] = Answer{Report: Report{Wall: wall}}
		}
		if got, ok := s.MajorityWall(voters); ok != (c.lo != 0) || got != (clock.Span{Lo: c.lo * 1000, Hi: c.hi * 1000}) {
			t.Errorf("%v: got %v, %v; want %d to %d ms", c.walls, got, ok, c.lo, c.hi)
		}
	}
}

// withMonitors runs a test on three replicas.
func withMonitors(t *testing.T, test func(t *testing.T, m *Monitor, nodes []*replicatest.Node)) {
	monitors, members := map[*replicatest.Node]*Monitor{}, map[string]cluster.Member{}
	replicatest.Run(t, 3, func(n *replicatest.Node) {
		members[n.Self.ID] = n.Self
		monitors[n] = New(Config{
			Context: n.Context, Self: n.Self, Peers: n.Peers, Clock: n.Env.Clock, Log: n.Env.Log,
			Nodes:    func() map[string]cluster.Member { return members },
			Replicas: func() []*replica.Replica { return []*replica.Replica{n.Replica} },
			Placed:   func() bool { return false }, Allowed: func() int { return 2 },
			Yields: func() bool { return false },
		}, n.Server)
	}, func(t *testing.T, nodes []*replicatest.Node) {
		time.Sleep(time.Second) // for the followers to apply
		test(t, monitors[nodes[1]], nodes)
	})
}

func TestStatus(t *testing.T) {
	withMonitors(t, func(t *testing.T, m *Monitor, nodes []*replicatest.Node) {
		leader := nodes[0]
		if p := m.Progress(1, leader.Self); p.Err != nil || p.Applied != leader.Applied() || m.Progress(2, leader.Self).Err == nil {
			t.Errorf("progress %+v", p)
		}
		if r, err := m.Ask(leader.Self, Request{Led: true}, time.Second); err != nil || r.Groups[1].Term != leader.Term() || len(r.Groups[1].Servers) != 3 {
			t.Errorf("the leader leads %+v, %v", r.Groups, err)
		}
		if r, err := m.Ask(nodes[2].Self, Request{Led: true}, time.Second); err != nil || r.Groups == nil || len(r.Groups) > 0 {
			t.Errorf("a follower leads %+v, %v", r.Groups, err)
		}
		for _, diverged := range []bool{false, true} {
			checks, stopped := m.divergenceChecks(true), false
			if m.cfg.OnDivergence = func(uint32) { stopped = true }; diverged {
				checks[0].hashes.Latest.Hash++
			}
			s := m.survey(time.Second, nil, checks)
			if m.detectDivergence(checks[0], s); stopped != diverged || s[leader.Self.ID].Allowed != 2 {
				t.Errorf("diverged %v, stopped %v, survey %+v", diverged, stopped, s)
			}
		}
	})
}

func TestFormerMembersAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Monitor{}
		for _, id := range []string{"member", "former"} {
			m.asked(id)
			m.surveys.asked(id)
			m.Inbound.polledBy(id)
			m.Witness.note(id, 1, 7)
		}
		time.Sleep(2 * time.Hour)
		m.forgetAllBut(Survey{"member": {}})
		if got := fmt.Sprint(len(m.FailureDetector.nodes), len(m.surveys.nodes), len(m.Inbound.peers), m.Witness.applied); got != "1 1 1 map[member:map[1:7]]" {
			t.Errorf("records: %s", got)
		}
	})
}
