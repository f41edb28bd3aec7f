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

// progress is a node's applied index in one group, or why it gave none.
type progress struct {
	Member
	applied uint64
	err     error
}

// askProgress asks members in parallel. The channel yields one result for each within
// progressTimeout and need not be drained.
func (r *Route) askProgress(members ...Member) <-chan progress {
	results := make(chan progress, len(members))
	for _, m := range members {
		go func() {
			applied, err := r.appliedOn(m)
			results <- progress{m, applied, err}
		}()
	}
	return results
}

func (r *Route) appliedOn(m Member) (uint64, error) {
	if m.ID == r.node.id {
		if g := r.replica.Load(); g != nil {
			return g.ownProgress()
		}
		return 0, errNoReplica
	}
	b, err := r.node.caller.Call(memberAddressee(m), verbProgress, binary.BigEndian.AppendUint32(nil, r.ID), progressTimeout)
	if err != nil {
		return 0, err
	}
	d := decoder{b: b}
	applied := d.uvarint()
	if d.failed {
		return 0, errEntry
	}
	return applied, nil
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
	respond(binary.AppendUvarint(nil, applied), err)
}
