package raftfsm

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/transport"
)

// drainFileName, in the data directory, holds the node's ID while it is drained. After a
// restart the registry is out of date until there is a leader, which is too late for the
// first election. Losing the file costs at most one handover, so it is not synced.
const drainFileName = "drained"

// drainFile is the state of that file.
type drainFile struct {
	mu      sync.Mutex // held while the file is changed
	present atomic.Bool
}

func (n *Node) loadDrainFile() {
	id, err := os.ReadFile(filepath.Join(n.cfg.Dir, drainFileName))
	n.drainFile.present.Store(err == nil && string(id) == n.id)
}

// syncDrainFile catches up with the registry and makes the file agree with it.
func (n *Node) syncDrainFile(ctx context.Context) error {
	_, err := n.Group(MetaGroup).ReadIndex(ctx)
	if err != nil {
		return err
	}
	n.drainFile.mu.Lock()
	defer n.drainFile.mu.Unlock()
	drained := n.IsDrained(n.id)
	if n.drainFile.present.Swap(drained) == drained {
		return nil
	}
	if path := filepath.Join(n.cfg.Dir, drainFileName); drained {
		n.log.Info("this node is drained and gives up leadership until coordd cluster undrain")
		err = os.WriteFile(path, []byte(n.id), 0o600)
	} else {
		n.log.Info("this node is no longer drained")
		err = os.Remove(path)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		n.log.Warn("cannot record the drain state for the next start", "error", err)
	}
	return nil
}

func (n *Node) selfDrained() bool { return n.drainFile.present.Load() || n.IsDrained(n.id) }

// enforceDrain hands over every group that this node leads while it is drained. It ends
// with the node.
func (n *Node) enforceDrain() {
	for pause := steerInterval; ; {
		select {
		case <-n.ctx.Done():
			return
		case <-time.After(pause):
		}
		if n.drainFile.present.Load() != n.IsDrained(n.id) {
			ctx, cancel := context.WithTimeout(n.ctx, progressTimeout)
			_ = n.syncDrainFile(ctx) // without a leader, the next round tries again
			cancel()
		}
		pause = steerInterval
		var transfers sync.WaitGroup
		for _, g := range n.allGroups() {
			if g.Leads() && n.selfDrained() {
				pause = memberInterval // lets the election finish before another attempt
				transfers.Go(g.yield)
			}
		}
		transfers.Wait()
	}
}

// yield transfers leadership to an eligible voter once one has caught up. An earlier
// transfer would only block writes.
func (g *Group) yield() {
	next, found := g.successor(g.eligibleVoters())
	if !found || !g.keepsUp(next.Member) {
		return
	}
	if err := g.transfer(next.Member); err != nil {
		g.node.log.Debug("leadership transfer failed", "group", g.ID, "error", err)
	}
}

// yieldRounds is how many pre-votes a drained node lets a peer refuse before it concludes
// that no eligible node can win, as when all live nodes are drained.
const yieldRounds = 5

// yieldingTransport makes a drained node lose elections that another can win; raft has no
// election priority. The node understates its log by one entry in pre-votes, so only
// voters with a shorter log support it. Real votes, on which safety rests, are unchanged.
type yieldingTransport struct {
	*transport.Transport
	group *Group

	mu      sync.Mutex            // guards all below
	contact time.Time             // the last contact with a leader
	refused map[raft.ServerID]int // pre-votes since then
}

// RequestPreVote implements raft.WithPreVote.
func (t *yieldingTransport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.group.node.selfDrained() || t.addRefusals(id, 0) >= yieldRounds {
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
	if t.group.route.replica.Load() != t.group { // still opening: group.raft may not be set
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if contact := t.group.raft.LastContact(); t.refused == nil || !contact.Equal(t.contact) {
		t.contact, t.refused = contact, map[raft.ServerID]int{}
	}
	t.refused[id] += more
	return t.refused[id]
}
