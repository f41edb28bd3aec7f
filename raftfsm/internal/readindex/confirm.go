package readindex

import (
	"encoding/binary"
	"sync"
	"time"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// Config configures a Confirmer.
type Config struct {
	Peers  rpc.Client
	Reader func(group uint32) *Reader // nil if this node has no replica
	// Lease is the heartbeat timeout if this node uses and grants leader leases, and otherwise 0.
	Lease time.Duration
	// Clock, if not nil, replaces the boot clock in tests.
	Clock func() time.Duration
}

// Confirmer confirms this node's leadership for the waiting reads of all groups, and reports its
// terms to the other leaders.
type Confirmer struct {
	cfg    Config
	rounds *batching.Rounds[request]

	mu   sync.Mutex             // guards slow, and all rounds in flight
	slow map[cluster.Member]int // 1 for those whose reply the last round did without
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
	c := &Confirmer{cfg: cfg, slow: map[cluster.Member]int{}}
	c.rounds = batching.NewRounds(c.startRound)
	s.HandleInline(rpc.Terms, c.serveTerms)
	s.HandleInline(rpc.ReadIndex, c.serveReadIndex)
	return c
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
			term = reportedTerm(rd.replica)
		}
		reply = binary.AppendUvarint(binary.AppendUvarint(reply, term), uint64(age))
	}
	respond(binary.AppendUvarint(reply, uint64(c.cfg.Lease)), nil)
}

// reportedTerm returns the term with which a replica counts toward a majority, or 0 if it must not count.
func reportedTerm(r *replica.Replica) uint64 {
	if r.Abstains() {
		return 0
	}
	return r.Term()
}

// termsReply is a node's reply to rpc.Terms. body is nil if the call failed.
type termsReply struct {
	from cluster.Member
	body []byte
}

// lease returns the voter's Config.Lease. It is 0 if the call failed.
func (t termsReply) lease(groups int) time.Duration {
	r := varint.Reader{Rest: t.body}
	for range 2 * groups {
		r.Uint()
	}
	return time.Duration(r.Uint())
}
