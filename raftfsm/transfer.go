package raftfsm

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/raftfsm/peer"
)

// Transfer has the leader of a group, this node or another, hand its leadership
// to a voter that has caught up and is not drained. It returns when that has happened, or with an
// error when the leader stays. With several groups the leaders are spread over
// the nodes again before long.
func (n *Node) Transfer(ctx context.Context, group uint32) error {
	r := n.Route(group)
	if r == nil {
		return fmt.Errorf("there is no group %d", group)
	}
	if err := r.confirmQuorum(ctx); err != nil { // a new leader is known before it is ready
		return err
	}
	if g := r.local(); g != nil && g.ready.Load() != 0 {
		return g.giveUp()
	}
	leader := r.leader()
	if leader.ID == "" || leader.ID == n.id {
		return ErrUnavailable
	}
	_, err := n.caller.Call(memberAddressee(leader), verbTransfer, binary.BigEndian.AppendUint32(nil, group), changeLimit(ctx))
	return err
}

func (n *Node) serveTransfer(body []byte, respond peer.Respond) {
	g := n.groupOf(body)
	if g == nil || g.ready.Load() == 0 {
		respond(nil, errNotLeader)
		return
	}
	respond(nil, g.giveUp())
}

// giveUp hands the group's leadership to the next voter that has caught up.
func (g *Group) giveUp() error {
	voters := g.voters()
	self := slices.IndexFunc(voters, func(m Member) bool { return m.ID == g.node.id })
	for i := range voters {
		next := voters[(self+1+i)%len(voters)]
		if g.canTakeOver(next) {
			return g.transfer(next)
		}
	}
	if slices.ContainsFunc(without(voters, g.node.id), func(m Member) bool { return g.node.IsDrained(m.ID) }) {
		return errors.New("every other voter is drained or has not caught up, or cannot reach a majority")
	}
	return errors.New("no other voter has caught up and can reach a majority")
}

// resign transfers the leadership of a node that is stopping or being removed. Raft's own
// choice of successor goes by log index alone, which in an idle group may pick a dead node.
func (g *Group) resign() error {
	next, found := g.successor(g.eligibleVoters())
	if !found { // a drained node would be elected anyway, after an outage
		next, found = g.successor(slices.DeleteFunc(g.route.stayingVoters(), func(m Member) bool { return !g.node.IsDrained(m.ID) }))
	}
	if !found {
		return errors.New("no other voter is up to take over the leadership")
	}
	return g.transfer(next.Member)
}

// successorGrace is how long to wait for a better successor after a good enough one has replied.
const successorGrace = 20 * time.Millisecond

// successor picks the node among voters, other than this one, that can win an election and has
// applied the most.
func (g *Group) successor(voters []Member) (best progress, found bool) {
	candidates := without(voters, g.node.id)
	commit, results := g.raft.CommitIndex(), g.route.askProgress(candidates...)
	var enough <-chan time.Time
	for range candidates {
		select {
		case p := <-results:
			if p.err != nil || p.cutOff || found && p.applied <= best.applied {
				continue
			}
			best, found = p, true
			if p.applied+closeEnough >= commit {
				enough = time.After(successorGrace)
			}
		case <-enough:
			return best, true
		}
	}
	return best, found
}

// handOver gives up all leadership before the node stops, where somebody else
// can take it, so that clients need not wait for an election.
func (n *Node) handOver() {
	groups := n.allGroups()
	done := make(chan struct{}, len(groups))
	for _, g := range groups {
		go func() {
			defer func() { done <- struct{}{} }()
			if g.ready.Load() != 0 && len(g.raft.GetConfiguration().Configuration().Servers) > 1 {
				if err := g.resign(); err != nil {
					n.log.Debug("leadership was not handed over", "group", g.ID, "error", err)
				}
			}
		}()
	}
	limit := time.After(handOverLimit)
	for range groups {
		select {
		case <-done:
		case <-limit:
			return
		}
	}
}

// handOverLimit bounds how long a stopping node looks for successors.
const handOverLimit = 2 * time.Second
