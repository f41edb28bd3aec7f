package readindex

import (
	"coordd/internal/varint"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// witness is another node, and the term that it had after a read began. The zero value is none.
type witness struct {
	node string
	term uint64
}

// serveReadIndex answers follower.ask.
func (c *Confirmer) serveReadIndex(req rpc.Request, respond peer.Respond) {
	rd := c.cfg.Reader(rpc.GroupOf(req.Body))
	if rd == nil || rd.replica.ServingTerm() == 0 {
		respond(nil, cluster.ErrNotLeader)
		return
	}
	answer := func(p point, err error) { respond(varint.AppendUints(nil, p.term, p.index, uint64(p.now)), err) }
	q, err := parseQuestion(req.Body)
	switch {
	case err != nil:
		respond(nil, err)
	case q.until != 0:
		rd.tickOnly(q.until, answer)
	default:
		rd.confirm(witness{req.From.Node, q.term}, answer)
	}
}

// tickOnly gets a committed index that covers the deadlines up to a log time.
func (rd *Reader) tickOnly(until int64, done callback) {
	rd.tick(until, func(err error) {
		p := rd.unconfirmed()
		if !rd.leadsIn(p.term) { // the index may be of a later term
			err = cluster.ErrNotLeader
		}
		done(p, err)
	})
}

// confirm gets a read index for another node.
func (rd *Reader) confirm(from witness, done callback) {
	if p, ok := rd.withoutRound(from); ok {
		done(p, nil)
	} else {
		rd.confirmer.rounds.Add(request{rd, done}, 0)
	}
}

// withoutRound returns a read index if the lease holds, or if the leader and w are a majority.
func (rd *Reader) withoutRound(w witness) (point, bool) {
	if p, ok := rd.leased(); ok {
		return p, true
	}
	p := rd.unconfirmed()
	if w.term != p.term {
		w = witness{}
	}
	return p, rd.replica.MajorityWith(w.node) && rd.leadsIn(p.term)
}

// unconfirmed returns the leader's current position.
func (rd *Reader) unconfirmed() point {
	return point{rd.replica.ServingTerm(), rd.replica.Raft.CommitIndex(), rd.replica.Clock.Now()}
}

// leadsIn reports whether this node serves in a term, and has heard of no later one.
func (rd *Reader) leadsIn(term uint64) bool {
	return term != 0 && rd.replica.ServingTerm() == term && rd.replica.Term() == term
}

// tick calls done when the leader has passed its deadlines up to a log time, or up to its own if that is
// earlier. It does not block.
func (rd *Reader) tick(until int64, done func(error)) {
	now := min(until, rd.replica.Clock.Now())
	needed := func() bool { return rd.replica.ReadNeedsTick(now) }
	if !needed() {
		done(nil)
		return
	}
	rd.replica.Go(func() { done(rd.tickWhile(needed)) })
}
