package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// The followers of a crashed leader need not wait for the heartbeat timeout. Raft cannot be made
// to start a pre-vote early, so Campaign runs one and then starts the election with TimeoutNow.
// Only voters that also take the leader for silent grant it, so a minority cannot depose anyone.

// campaignSlot is the time between the turns of two voters, and between two rounds of one.
const campaignSlot = 20 * time.Millisecond

// Campaign tries to replace a crashed leader, after so many turns of other voters. It returns once
// an election has started, the leader is back, or raft's own timer has taken over.
func (t *Transport) Campaign(turn int) {
	r := t.served.Load()
	if r == nil {
		return
	}
	term := r.CurrentTerm()
	wanted := func() bool {
		_, silent := t.silentLeader(r)
		return silent && r.CurrentTerm() == term
	}
	for pause := time.Duration(turn) * campaignSlot; t.sleep(pause) && wanted(); pause = campaignSlot {
		if t.backing.backsOther(term + 1) {
			return // its log is as long as this node's, and it keeps trying
		}
		if t.winsPreVote(r, term+1) && wanted() && t.backing.claim(term+1, t.cfg.ID) {
			t.campaignTerm.Store(term + 1)
			_ = t.StartElection(t.cfg.ID, SelfAddress, term) // fails if another election came first
			return
		}
	}
}

// winsPreVote reports whether a majority would vote for this node in term.
func (t *Transport) winsPreVote(r *raft.Raft, term uint64) bool {
	var last raft.Log
	if t.cfg.Log.GetLog(r.LastIndex(), &last) != nil {
		return false
	}
	req := &raft.RequestPreVoteRequest{RPCHeader: t.header(), Term: term, LastLogIndex: last.Index, LastLogTerm: last.Term}
	_, leader := r.LeaderWithID()
	servers := r.GetConfiguration().Configuration().Servers
	voters, answers := 0, make(chan bool, len(servers))
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == t.cfg.ID || s.ID == leader {
			answers <- s.ID == t.cfg.ID
			continue
		}
		go func() {
			var resp raft.RequestPreVoteResponse
			answers <- t.RequestPreVote(s.ID, s.Address, req, &resp) == nil && resp.Granted
		}()
	}
	granted := 0
	for range voters {
		if <-answers {
			granted++
		}
		if granted > voters/2 {
			return true
		}
	}
	return false
}

// backing keeps two voters that campaign at the same moment from splitting the vote. Each may
// grant the other's pre-vote, but only one then starts the election.
type backing struct {
	mu      sync.Mutex // guards all below
	term    uint64
	until   time.Time     // when the record expires
	other   raft.ServerID // the lowest ID that got a pre-vote, or ""
	claimed bool          // this node has started the election

	defended uint64 // the last term in which back has set claimed
}

// backingTime outlasts an election, so that a pre-vote that led nowhere is forgotten.
const backingTime = 500 * time.Millisecond

// moveTo discards an expired record, or one of another term. The caller holds b.mu.
func (b *backing) moveTo(term uint64) {
	if now := time.Now(); term != b.term || now.After(b.until) {
		b.term, b.until, b.other, b.claimed = term, now.Add(backingTime), "", false
	}
}

// back records a pre-vote for a candidate, and reports whether it may be granted. A node that
// campaigns in that very term refuses, but not for long: its log may be too short to win.
func (b *backing) back(term uint64, candidate raft.ServerID, campaigning bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.moveTo(term)
	if campaigning && b.defended != term {
		b.defended, b.claimed = term, true
	}
	if b.other == "" || candidate < b.other {
		b.other = candidate
	}
	return !b.claimed
}

func (b *backing) backsOther(term uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.moveTo(term)
	return b.other != ""
}

// claim reports whether this node may start the election. If so, it grants no more pre-votes.
func (b *backing) claim(term uint64, self raft.ServerID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.moveTo(term)
	b.claimed = b.other == "" || self < b.other
	return b.claimed
}
