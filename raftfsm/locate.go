package raftfsm

import (
	"encoding/json"
	"time"
)

// A node finds the leaders of the groups that it does not host by asking other nodes what
// they lead. This needs no quorum of the meta group. A wrong guess only costs time, because
// a node that does not lead refuses commands and cannot confirm reads.

const (
	leaderPoll = 250 * time.Millisecond // between questions to a known leader
	widePoll   = time.Second            // between questions to every node while a leader is missing
)

// leaderView is what a leader last said about its group. It is immutable once stored.
type leaderView struct {
	Term    uint64
	Servers []Server

	leader Member
	at     time.Time // zero once that node has said that it no longer leads
}

func (v *leaderView) newerThan(age time.Duration) bool { return time.Since(v.at) < age }

// viewLifetime is how long a silent leader is still reported as the leader.
func (n *Node) viewLifetime() time.Duration { return 2 * (leaderPoll + n.cfg.HeartbeatTimeout) }

// ledGroups answers verbLeads.
func (n *Node) ledGroups() map[uint32]*leaderView {
	led := map[uint32]*leaderView{}
	for _, g := range n.allGroups() {
		if term := g.ready.Load(); term != 0 {
			led[g.ID] = &leaderView{Term: term, Servers: g.servers()}
		}
	}
	return led
}

// locator is the state of keepRoutes.
type locator struct {
	node    *Node
	asked   map[string]time.Time // by node ID
	pending map[string]bool
	answers chan leadsAnswer
}

type leadsAnswer struct {
	from Member
	body []byte // nil if the call failed
}

// keepRoutes points the routes without a local replica at their leaders until the node closes.
func (n *Node) keepRoutes() {
	l := locator{n, map[string]time.Time{}, map[string]bool{}, make(chan leadsAnswer)}
	for tick := time.Tick(steerInterval); ; {
		select {
		case <-n.ctx.Done():
			return
		case a := <-l.answers:
			l.learn(a)
		case <-tick:
			l.poll()
		case <-n.rerouted:
			l.poll()
		}
	}
}

func (l *locator) poll() {
	var lost []*Route
	for _, r := range l.node.allRoutes()[1:] {
		if r.replica.Load() == nil {
			r.follow(r.leader())
			r.resendOverdue()
		}
		switch v := r.view.Load(); {
		case r.local() != nil && r.leader().ID != "":
		case r.Ready() && v.newerThan(2*leaderPoll):
			l.ask(v.leader, leaderPoll)
		default:
			lost = append(lost, r)
		}
	}
	if len(lost) == 0 {
		return
	}
	placement := l.node.placement()
	for id, m := range l.node.knownNodes() {
		interval := widePoll
		for _, r := range lost {
			if placement.assigns(r.ID, id) || hasServer(r.view.Load().Servers, id) {
				interval = steerInterval / 2
			}
		}
		l.ask(m, interval)
	}
}

// ask asks a node what it leads, unless it was asked within interval or has yet to answer.
func (l *locator) ask(m Member, interval time.Duration) {
	n := l.node
	if m.ID == n.id || l.pending[m.ID] || time.Since(l.asked[m.ID]) < interval {
		return
	}
	l.pending[m.ID], l.asked[m.ID] = true, time.Now()
	n.goFunc(func() {
		body, _ := n.caller.Call(memberAddressee(m), verbLeads, nil, 0) // the view of a silent leader expires
		select {
		case l.answers <- leadsAnswer{m, body}:
		case <-n.ctx.Done():
		}
	})
}

func (l *locator) learn(a leadsAnswer) {
	delete(l.pending, a.from.ID)
	var led map[uint32]*leaderView
	if json.Unmarshal(a.body, &led) != nil {
		return
	}
	for _, r := range l.node.allRoutes()[1:] {
		switch old, v := r.view.Load(), led[r.ID]; {
		case v != nil && v.Term >= old.Term:
			v.leader, v.at = a.from, time.Now()
			r.view.Store(v)
			r.follow(r.leader())
			if r.replica.Load() != nil && !hasServer(v.Servers, l.node.id) {
				poke(l.node.rehost)
			}
		case old.leader.ID == a.from.ID:
			r.view.Store(&leaderView{Term: old.Term, Servers: old.Servers})
		}
	}
}
