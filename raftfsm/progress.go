package raftfsm

import (
	"encoding/binary"
	"errors"
	"time"

	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

const (
	progressTimeout = time.Second // a node that takes longer to report its progress counts as down
	closeEnough     = 64          // entries that a node may lack and still count as caught up
)

// progressCutOff may follow the applied index in a reply to verbProgress. Releases before 0.3.0
// ignore it, and never send it.
const progressCutOff = 1

// progress is a node's applied index in one group, or why it gave none.
type progress struct {
	Member
	applied uint64
	cutOff  bool // it cannot reach a majority of the voters, so it would lose an election
	err     error
}

// askProgress asks members in parallel. The channel yields one result for each within
// progressTimeout and need not be drained.
func (r *Route) askProgress(members ...Member) <-chan progress {
	results := make(chan progress, len(members))
	for _, m := range members {
		go func() { results <- r.progressOf(m) }()
	}
	return results
}

func (r *Route) progressOf(m Member) progress {
	p := progress{Member: m, err: errNoReplica}
	if m.ID == r.node.id {
		if g := r.replica.Load(); g != nil {
			p.applied, p.err = g.ownProgress()
		}
		return p
	}
	var d decoder
	if d.b, p.err = r.node.caller.Call(memberAddressee(m), verbProgress, binary.BigEndian.AppendUint32(nil, r.ID), progressTimeout); p.err != nil {
		return p
	}
	if p.applied = d.uvarint(); d.failed {
		p.err = errEntry
	}
	p.cutOff = len(d.b) > 0 && d.b[0] == progressCutOff
	return p
}

func (r *Route) appliedOn(m Member) (uint64, error) {
	p := r.progressOf(m)
	return p.applied, p.err
}

// responds reports whether a node is up and has a replica of the group.
func (r *Route) responds(m Member) bool {
	_, err := r.appliedOn(m)
	return err == nil
}

// caughtUp reports whether a node is up and close to this node's commit index, in entries or in time.
func (g *Group) caughtUp(m Member) bool {
	commit := g.raft.CommitIndex()
	applied, err := g.route.appliedOn(m)
	return err == nil && applied > 0 && (applied+closeEnough >= commit || g.keepsUp(m))
}

// keepsUp reports whether a node applies, within progressTimeout, what this one has applied now.
func (g *Group) keepsUp(m Member) bool {
	target := g.fsm.applied.value.Load()
	var err error
	return g.pollFor(progressTimeout, readRetry, func() bool {
		var applied uint64
		applied, err = g.route.appliedOn(m)
		return err != nil || applied >= target
	}) && err == nil
}

var (
	errStopping  = errors.New("the node is shutting down")
	errNoReplica = errors.New("the node does not host this group")
)

// ownProgress fails if this node should neither take over nor be counted on for a quorum.
func (g *Group) ownProgress() (uint64, error) {
	switch {
	case g.node.ctx.Err() != nil:
		return 0, errStopping
	case g.retiring.Load():
		return 0, errNoReplica
	case g.abstains.Load():
		return 0, nil
	case g.trans.DiskStalled():
		return 0, transport.ErrDiskStalled
	}
	return g.fsm.applied.value.Load(), nil
}

func (n *Node) serveProgress(body []byte, respond peer.Respond) {
	g := n.groupOf(body)
	if g == nil {
		respond(nil, errNotLeader)
		return
	}
	applied, err := g.ownProgress()
	reply := binary.AppendUvarint(nil, applied)
	if !n.contacts.hearsMajority(g.voters()) {
		reply = append(reply, progressCutOff)
	}
	respond(reply, err)
}
