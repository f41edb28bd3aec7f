package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/transport"
)

// yieldRounds is how many pre-votes a drained node lets a peer refuse before it concludes
// that no eligible node can win, as when all live nodes are drained.
const yieldRounds = 5

// yieldingTransport makes a drained node lose elections that another can win; raft has no
// election priority. The node understates its log by one entry in pre-votes, so only
// voters with a shorter log support it. Real votes, on which safety rests, are unchanged.
type yieldingTransport struct {
	*transport.Transport
	drained func() bool
	raft    atomic.Pointer[raft.Raft] // nil while it is being opened

	mu      sync.Mutex            // guards all below
	contact time.Time             // the last contact with a leader
	refused map[raft.ServerID]int // pre-votes since then
}

// RequestPreVote implements raft.WithPreVote.
func (t *yieldingTransport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.drained() || t.addRefusals(id, 0) >= yieldRounds {
		return t.Transport.RequestPreVote(id, addr, req, resp)
	}
	understated := *req // raft shares req among the peers
	understated.LastLogIndex--
	err := t.Transport.RequestPreVote(id, addr, &understated, resp)
	if err == nil && !resp.Granted {
		t.addRefusals(id, 1)
	}
	return err
}

// addRefusals adds to a peer's refusals since the last contact with a leader, and returns the sum.
func (t *yieldingTransport) addRefusals(id raft.ServerID, more int) int {
	r := t.raft.Load()
	if r == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if contact := r.LastContact(); t.refused == nil || !contact.Equal(t.contact) {
		t.contact, t.refused = contact, map[raft.ServerID]int{}
	}
	t.refused[id] += more
	return t.refused[id]
}
