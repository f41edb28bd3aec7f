package readindex

import (
	"encoding/binary"
	"slices"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

const (
	roundTimeout = 500 * time.Millisecond // a read that is not confirmed by then is repeated
	hedgeAfter   = 10 * time.Millisecond  // without enough replies, the other voters are asked too
)

// claim is what a round confirms for one group.
type claim struct {
	reader *Reader
	point  point
	sent   time.Duration    // on the boot clock, if leases are used
	voters []cluster.Member // other than this node
	need   int              // replies that are still missing
	age    time.Duration    // the longest that one of those who replied has not heard from a leader
	lease  time.Duration    // the shortest that this node and those who replied grant
	waits  []callback       // nil once they are answered
}

// newClaim notes the index of a group.
func (c *Confirmer) newClaim(rd *Reader) *claim {
	cl := &claim{reader: rd, lease: c.cfg.Lease}
	if c.cfg.Lease > 0 {
		cl.sent = c.cfg.Clock()
	}
	cl.point = rd.unconfirmed()
	self := rd.replica.Env.NodeID
	all := rd.replica.Voters()
	majority := len(all)/2 + 1
	cl.voters = cluster.Without(all, self)
	cl.need = majority - (len(all) - len(cl.voters))
	return cl
}

// answer ends the waiting reads, with an error unless the claim is confirmed.
func (cl *claim) answer() {
	var err error
	if cl.need > 0 || !cl.reader.leadsIn(cl.point.term) {
		err = cluster.ErrNotLeader
	} else if cl.sent != 0 {
		cl.reader.lease.Store(newLease(cl.point.term, cl.sent-cl.age, cl.lease))
	}
	for _, done := range cl.waits {
		done(cl.point, err)
	}
	cl.waits = nil
}

// round asks the voters of some groups for their terms, with one small message to each node. An unneeded reply
// costs as much as a needed one, so it first asks just enough of them. Replies and a timer drive it.
type round struct {
	c        *Confirmer
	body     []byte
	finished func()

	// Guarded by c.mu until the round is over.
	claims  []*claim
	spare   []cluster.Member // not asked yet
	pending []cluster.Member // asked, and have not replied
	timer   *time.Timer
	over    bool
}

func (c *Confirmer) startRound(waiting []request, finished func()) {
	r := &round{c: c, finished: finished}
	voters := r.addClaims(waiting)
	c.mu.Lock()
	slices.SortStableFunc(voters, func(a, b cluster.Member) int { return c.slow[a] - c.slow[b] })
	enough := frontQuorums(r.claims, voters)
	r.pending, r.spare = slices.Clone(voters[:enough]), voters[enough:]
	r.timer = time.AfterFunc(hedgeAfter, r.hedge)
	c.mu.Unlock()
	if enough == 0 { // this node has become the only voter
		r.end()
		return
	}
	r.ask(voters[:enough])
}

// addClaims makes a claim for each group with waiting reads, and returns all their voters.
func (r *round) addClaims(waiting []request) (voters []cluster.Member) {
	byReader := map[*Reader]*claim{}
	for _, w := range waiting {
		cl := byReader[w.reader]
		if cl == nil {
			cl = r.c.newClaim(w.reader)
			byReader[w.reader] = cl
			r.claims = append(r.claims, cl)
			r.body = binary.BigEndian.AppendUint32(r.body, w.reader.replica.ID)
			for _, v := range cl.voters {
				if !slices.Contains(voters, v) {
					voters = append(voters, v)
				}
			}
		}
		cl.waits = append(cl.waits, w.done)
	}
	return voters
}

// frontQuorums moves enough voters for every claim to the front, preferring earlier ones,
// and returns their number. Groups need not have the same voters.
func frontQuorums(claims []*claim, voters []cluster.Member) (front int) {
	for _, cl := range claims {
		for i, need := 0, cl.need; i < len(voters) && need > 0; i++ {
			v := voters[i]
			if !slices.Contains(cl.voters, v) {
				continue
			}
			if need--; i >= front {
				copy(voters[front+1:], voters[front:i])
				voters[front] = v
				front++
			}
		}
	}
	return front
}

func (r *round) ask(voters []cluster.Member) {
	for _, v := range voters {
		r.c.cfg.Peers.Go(v, rpc.Terms, r.body, func(b []byte, _ error) { r.receive(termsReply{v, b}) })
	}
}

func (r *round) receive(reply termsReply) {
	r.c.mu.Lock()
	if r.over {
		r.c.mu.Unlock()
		return
	}
	r.pending = slices.DeleteFunc(r.pending, func(v cluster.Member) bool { return v == reply.from })
	if reply.body == nil {
		r.c.slow[reply.from] = 1
	} else {
		delete(r.c.slow, reply.from)
	}
	confirmed := count(r.claims, reply)
	pending, spare := len(r.pending), len(r.spare)
	for _, cl := range r.claims {
		if !confirmed && cl.need <= 0 { // it does not wait for the other groups
			cl.answer()
		}
	}
	r.c.mu.Unlock()
	switch {
	case confirmed || pending+spare == 0:
		r.end()
	case pending == 0:
		r.hedge()
	}
}

// hedge asks the spare voters too, and starts the timeout.
func (r *round) hedge() {
	r.c.mu.Lock()
	if r.over {
		r.c.mu.Unlock()
		return
	}
	more := r.spare
	r.pending, r.spare = append(r.pending, more...), nil
	r.timer.Stop()
	r.timer = time.AfterFunc(roundTimeout, r.end)
	r.c.mu.Unlock()
	r.ask(more) // without the lock, since a call can fail at once
}

// end answers all reads that still wait.
func (r *round) end() {
	r.c.mu.Lock()
	if r.over {
		r.c.mu.Unlock()
		return
	}
	r.over = true
	r.timer.Stop()
	for _, v := range r.pending {
		r.c.slow[v] = 1
	}
	r.c.mu.Unlock()
	r.finished()
	for _, cl := range r.claims {
		cl.answer()
	}
}

// count adds a reply to the claims in which its node votes, and reports whether all are confirmed.
func count(claims []*claim, reply termsReply) (confirmed bool) {
	r, lease := varint.Reader{Rest: reply.body}, reply.lease(len(claims))
	for _, cl := range claims {
		term, age := r.Uint(), time.Duration(r.Uint())
		if r.Err == nil && term == cl.point.term && slices.Contains(cl.voters, reply.from) {
			cl.need, cl.age, cl.lease = cl.need-1, max(cl.age, age), min(cl.lease, lease)
		}
	}
	return !slices.ContainsFunc(claims, func(cl *claim) bool { return cl.need > 0 })
}
