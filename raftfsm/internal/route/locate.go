package route

import (
	"maps"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/transport"
)

// A node finds the leaders of the groups that it does not host by asking other nodes what
// they lead. This needs no quorum of the meta group. A wrong guess only costs time, because
// a node that does not lead refuses commands and cannot confirm reads.

const (
	leaderPoll = wait.Tick      // between requests to a known leader
	widePoll   = time.Second    // between requests to every node while a leader is missing
	slack      = leaderPoll / 8 // so that a round trip or a late tick does not add a whole tick
	maxAnswers = 64             // that wait for the locator; further ones block
)

// leaderView is what a leader last said about its group. It is immutable once stored.
type leaderView struct {
	term    uint64
	servers []cluster.Server
	leader  cluster.Member
	at      time.Time // zero once that node has said that it no longer leads
}

func (v *leaderView) newerThan(age time.Duration) bool { return time.Since(v.at) < age }

// viewLifetime is how long a silent leader is still reported as the leader.
func (t *Table) viewLifetime() time.Duration { return 2 * (leaderPoll + t.cfg.HeartbeatTimeout) }

// locator is the state of Locate.
type locator struct {
	*Table
	asked   map[string]time.Time // by node ID
	pending map[string]bool
	answers chan monitor.Answer // with a zero report if the call failed; relocate follows each
}

// Locate points the routes without a local replica at their leaders until the node stops.
func (t *Table) Locate() {
	l := locator{t, map[string]time.Time{}, map[string]bool{}, make(chan monitor.Answer, maxAnswers)}
	t.cfg.Activity.Poll(t.cfg.Context, cluster.PollInterval, t.relocate, func() bool {
		for len(l.answers) > 0 {
			l.learn(<-l.answers)
		}
		l.poll()
		return true
	})
}

func (l *locator) poll() {
	var lost []*Route
	for _, r := range l.All()[1:] {
		if r.local.Load() == nil {
			r.follow()
			l.Maintain(r.ID)
		}
		leader, _ := r.Leader()
		switch v := r.view.Load(); {
		case r.serving() != nil && leader != "":
		case r.Ready() && v.newerThan(2*leaderPoll-slack):
			l.ask(v.leader, leaderPoll-slack)
		default:
			lost = append(lost, r)
			if !l.cfg.Idle.Has(r.ID) {
				l.cfg.Activity.Notify()
			}
		}
	}
	if len(lost) == 0 {
		return
	}
	placement := l.cfg.Registry.Placement()
	for id, m := range l.Nodes() {
		interval := widePoll
		for _, r := range lost {
			if placement.Assigns(r.ID, id) || cluster.HasServer(r.view.Load().servers, id) {
				interval = cluster.PollInterval / 2
			}
		}
		l.ask(m, interval)
	}
}

// ask asks a node what it leads, unless it was asked within interval or has yet to answer.
func (l *locator) ask(m cluster.Member, interval time.Duration) {
	if m.ID == l.cfg.Self.ID || l.pending[m.ID] || time.Since(l.asked[m.ID]) < interval {
		return
	}
	if _, known := l.asked[m.ID]; !known {
		maps.DeleteFunc(l.asked, func(_ string, at time.Time) bool { return time.Since(at) > time.Hour })
	}
	l.pending[m.ID], l.asked[m.ID] = true, time.Now()
	l.cfg.Go(func() {
		report, _ := l.cfg.Monitor.Ask(m, monitor.Request{Led: true}, transport.RPCTimeout) // the view of a silent leader expires
		select {
		case l.answers <- monitor.Answer{Report: report, Node: m}:
			l.relocate.Notify()
		case <-l.cfg.Context.Done():
		}
	})
}

func (l *locator) learn(a monitor.Answer) {
	if delete(l.pending, a.Node.ID); a.Groups == nil {
		return
	}
	for _, r := range l.All()[1:] {
		g, leads := a.Groups[r.ID]
		switch old := r.view.Load(); {
		case leads && g.Term >= old.term:
			r.view.Store(&leaderView{g.Term, g.Servers, a.Node, time.Now()})
			if g.Term > old.term {
				l.cfg.Activity.Notify()
			}
			if r.follow(); r.local.Load() != nil && !cluster.HasServer(g.Servers, l.cfg.Self.ID) {
				l.Rehost.Notify()
			}
		case old.leader.ID == a.Node.ID:
			r.view.Store(&leaderView{term: old.term, servers: old.servers})
		}
	}
}
