package readindex

import (
	"encoding/binary"
	"slices"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

const (
	roundTimeout = 500 * time.Millisecond // a read that is not confirmed by then is repeated
	hedgeAfter   = 10 * time.Millisecond  // without enough replies, the other voters are asked too
)

// Config configures a Confirmer.
type Config struct {
	Peers  rpc.Client
	Reader func(group uint32) *Reader // nil if this node has no replica
	// Lease is the heartbeat timeout if this node uses and grants leader leases, and otherwise 0.
	Lease time.Duration
	Quit  <-chan struct{}
	// Clock, if not nil, replaces the boot clock in tests.
	Clock func() time.Duration
}

// Confirmer confirms this node's leadership for the waiting reads of all groups. A round sends
// one small message to each node and needs no disk.
//
// A voter raises its term before it grants a vote. So a majority that is still in the leader's
// term, asked after the index was noted, proves that no newer leader existed then.
// raft.VerifyLeader does not: it counts replies to earlier messages, so a paused leader can pass.
type Confirmer struct {
	cfg    Config
	rounds *batching.Rounds[request]
	silent map[cluster.Member]int // 1 for those that did not answer last time; used by rounds only
}

type request struct {
	reader *Reader
	done   callback
}

// NewConfirmer returns a node's Confirmer, which also answers other nodes through s.
func NewConfirmer(cfg Config, s *rpc.Server) *Confirmer {
	if cfg.Clock == nil {
		cfg.Clock = bootTime
	}
	c := &Confirmer{cfg: cfg, silent: map[cluster.Member]int{}}
	c.rounds = batching.NewRounds(cfg.Quit, c.round)
	s.HandleInline(rpc.Terms, c.serveTerms)
	s.HandleInline(rpc.ReadIndex, c.serveReadIndex)
	return c
}

// claim is what a round confirms for one group.
type claim struct {
	reader *Reader
	point  point
	sent   time.Duration    // on the boot clock, if leases are used
	voters []cluster.Member // other than this node
	need   int              // replies that are still missing
	age    time.Duration    // the longest that one of those who replied has not heard from a leader
	lease  time.Duration    // the shortest that this node and those who replied grant
	waits  []callback
}

func (c *Confirmer) round(waiting []request) {
	claims, voters := c.claims(waiting)
	body := make([]byte, 0, 4*len(claims))
	for _, cl := range claims {
		body = binary.BigEndian.AppendUint32(body, cl.reader.replica.ID)
	}
	if len(voters) > 0 {
		c.gather(claims, voters, body)
	}
	for _, cl := range claims {
		var err error
		if r, term := cl.reader.replica, cl.point.term; cl.need > 0 || term == 0 || r.ServingTerm() != term || r.Term() != term {
			err = cluster.ErrNotLeader
		} else if cl.sent != 0 {
			cl.reader.lease.extend(term, cl.sent-cl.age, cl.lease)
		}
		for _, done := range cl.waits {
			done(cl.point, err)
		}
	}
}

// claims notes the index of each group with waiting reads, and returns all their voters.
func (c *Confirmer) claims(waiting []request) (claims []*claim, voters []cluster.Member) {
	byReader := map[*Reader]*claim{}
	for _, w := range waiting {
		cl := byReader[w.reader]
		if cl == nil {
			cl = &claim{reader: w.reader, lease: c.cfg.Lease}
			if c.cfg.Lease > 0 {
				cl.sent = c.cfg.Clock()
			}
			cl.point = w.reader.unconfirmed()
			all := w.reader.replica.Voters()
			cl.voters, cl.need = cluster.Without(all, w.reader.replica.Env.NodeID), len(all)/2
			for _, v := range cl.voters {
				if !slices.Contains(voters, v) {
					voters = append(voters, v)
				}
			}
			byReader[w.reader], claims = cl, append(claims, cl)
		}
		cl.waits = append(cl.waits, w.done)
	}
	return claims, voters
}

// termsReply is a node's reply to rpc.Terms. body is nil if the call failed.
type termsReply struct {
	from cluster.Member
	body []byte
}

// lease returns the voter's Config.Lease. Releases up to 0.3.0 do not send it, and so grant none.
func (t termsReply) lease(groups int) time.Duration {
	r := varint.Reader{Rest: t.body}
	for range 2 * groups {
		r.Uint()
	}
	if len(r.Rest) == 0 {
		return 0
	}
	return time.Duration(r.Uint())
}

// gather returns when every claim has its majority, or on a timeout. An unneeded reply costs as
// much as a needed one, so it first asks just enough voters, preferring those that answered before.
func (c *Confirmer) gather(claims []*claim, voters []cluster.Member, body []byte) {
	slices.SortStableFunc(voters, func(a, b cluster.Member) int { return c.silent[a] - c.silent[b] })
	enough := frontQuorums(claims, voters)
	replies := make(chan termsReply, len(voters))
	c.ask(voters[:enough], body, replies)
	missing, done := c.collect(claims, replies, enough, hedgeAfter)
	if !done { // with two voters there is no other to ask, but the reply is still to come
		c.ask(voters[enough:], body, replies)
		c.collect(claims, replies, missing+len(voters)-enough, roundTimeout)
	}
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

func (c *Confirmer) ask(voters []cluster.Member, body []byte, replies chan<- termsReply) {
	for _, v := range voters {
		c.silent[v] = 1
		c.cfg.Peers.Go(v, rpc.Terms, body, func(b []byte, _ error) { replies <- termsReply{v, b} })
	}
}

// collect counts up to pending replies. It returns how many are left, and whether it has enough.
func (c *Confirmer) collect(claims []*claim, replies <-chan termsReply, pending int, timeout time.Duration) (left int, done bool) {
	t := time.NewTimer(timeout)
	defer t.Stop()
	for ; pending > 0; pending-- {
		select {
		case reply := <-replies:
			if reply.body != nil {
				delete(c.silent, reply.from)
			}
			if count(claims, reply) {
				return pending, true
			}
		case <-t.C:
			return pending, false
		case <-c.cfg.Quit:
			return 0, false
		}
	}
	return 0, false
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

// noContact is the age that a voter reports if it knows no leader or grants no leases. It may
// vote at once, so no lease can rest on it.
const noContact = time.Hour

// serveTerms returns, for each group, this node's term and how long ago (ns) it heard from a leader.
// Config.Lease follows.
func (c *Confirmer) serveTerms(req rpc.Request, respond peer.Respond) {
	reply := make([]byte, 0, 4*len(req.Body))
	for body := req.Body; len(body) >= 4; body = body[4:] {
		term, age := uint64(0), noContact
		if rd := c.cfg.Reader(rpc.GroupOf(body)); rd != nil {
			if c.cfg.Lease > 0 && rd.replica.Leader().ID != "" {
				age = max(0, time.Since(rd.replica.Raft.LastContact()))
			}
			term = rd.replica.Term()
		}
		reply = binary.AppendUvarint(binary.AppendUvarint(reply, term), uint64(age))
	}
	respond(binary.AppendUvarint(reply, uint64(c.cfg.Lease)), nil)
}
