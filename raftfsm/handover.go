package raftfsm

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A leadership transfer pauses the log, waits until the successor has all of it, and tells it to
// start an election (Ongaro's dissertation, 3.10). Raft's own transfer is not used: once it has
// failed, another one in the same term can block the leader's log for good (hashicorp/raft#696).

// appendPause holds back new entries during a transfer. The zero value is not paused.
type appendPause struct {
	over atomic.Pointer[chan struct{}] // nil unless paused
}

// begin returns false if the log is already paused. Otherwise end must follow.
func (p *appendPause) begin() bool {
	over := make(chan struct{})
	return p.over.CompareAndSwap(nil, &over)
}

func (p *appendPause) end() { close(*p.over.Swap(nil)) }

// wait returns when entries may be appended.
func (p *appendPause) wait() {
	if over := p.over.Load(); over != nil {
		<-*over
	}
}

// transferPoll is how often a transfer checks its progress.
const transferPoll = time.Millisecond

// transfer hands the group's leadership to a voter. It returns nil once this node no longer
// leads, and pauses writes for at most four election timeouts.
//
// There are no leases in this term afterwards: the election does not wait for them, and may
// start even if the transfer seems to have failed.
func (g *Group) transfer(to Member) error {
	term, timeout := g.raft.CurrentTerm(), g.raft.ReloadableConfig().ElectionTimeout
	if g.raft.State() != raft.Leader {
		return raft.ErrNotLeader
	}
	if !g.pause.begin() {
		return raft.ErrLeadershipTransferInProgress
	}
	defer g.pause.end()
	id := raft.ServerID(to.ID)
	deposed := func() bool { return g.raft.State() != raft.Leader || g.raft.CurrentTerm() != term }
	upToDate := func() bool {
		last, err := g.logs.LastIndex()
		return err == nil && g.trans.Follower(id, term).Match >= last
	}
	if !g.pollFor(2*timeout, transferPoll, func() bool { return deposed() || upToDate() }) {
		return fmt.Errorf("node %s has not received the whole log in time", to.ID)
	}
	if deposed() {
		return raft.ErrLeadershipLost
	}
	var failure atomic.Pointer[error]
	go func() { // ends within transport.RPCTimeout
		if err := g.trans.StartElection(id, raft.ServerAddress(to.PeerAddr), term); err != nil {
			failure.Store(&err)
		}
	}()
	g.pollFor(2*timeout, transferPoll, func() bool { return deposed() || failure.Load() != nil })
	switch err := failure.Load(); {
	case deposed():
		return nil
	case err != nil:
		return fmt.Errorf("node %s could not be told to take over: %w", to.ID, *err)
	}
	return errors.New("leadership transfer timeout")
}

// pollFor reports whether ok becomes true within limit, and before the group closes.
func (g *Group) pollFor(limit, interval time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); {
		select {
		case <-g.closed:
			return false
		case <-time.After(interval):
		}
		if ok() {
			return true
		}
	}
	return false
}
