package raftfsm

import (
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

const (
	eventInterval    = 200 * time.Millisecond
	leaderBatchLimit = 2 * time.Second // longest wait for other groups' elections before a leader is logged
	unreachableAfter = 5 * time.Second
	slowJoinAfter    = time.Minute
)

// leadership is a group's leader in one term. It is zero while no leader is known.
type leadership struct {
	id   string
	term uint64
}

// eventLog logs the differences between successive views of the cluster. One goroutine uses it.
type eventLog struct {
	log   *slog.Logger
	self  string
	nodes func() map[string]Member

	logged, seen []leadership // of the data groups
	pendingSince time.Time    // when seen began to differ from logged

	servers     []raft.Server
	joining     map[raft.ServerID]time.Time // non-voters that have not been warned about
	unreachable map[raft.ServerID]bool
}

func newEventLog(log *slog.Logger, self string, groups int, nodes func() map[string]Member) *eventLog {
	return &eventLog{
		log: log, self: self, nodes: nodes, logged: make([]leadership, groups),
		joining: map[raft.ServerID]time.Time{}, unreachable: map[raft.ServerID]bool{},
	}
}

// leaders logs one line for each node that has taken over groups. It waits for concurrent
// elections to end, so that a failover of many groups takes few lines.
func (e *eventLog) leaders(now time.Time, current []leadership) {
	for i, l := range e.seen {
		if l.id != "" && l != e.logged[i] && l != current[i] { // deposed before its line was due
			e.flushLeaders()
		}
	}
	settled := len(current) == 1 || slices.Equal(current, e.seen) && !slices.Contains(current, leadership{})
	e.seen = current
	winners, _ := e.pendingLeaders()
	if len(winners) == 0 {
		return
	}
	if e.pendingSince.IsZero() {
		e.pendingSince = now
	}
	nodes := e.nodes()
	unregistered := slices.ContainsFunc(winners, func(id string) bool { return nodes[id].ClientAddr == "" })
	if settled && !unregistered || now.Sub(e.pendingSince) >= leaderBatchLimit {
		e.flushLeaders()
	}
}

// pendingLeaders returns the leaders that were seen but not logged, and their indexes in seen.
func (e *eventLog) pendingLeaders() (winners []string, won map[string][]int) {
	won = map[string][]int{}
	for i, l := range e.seen {
		if l.id != "" && l != e.logged[i] {
			if won[l.id] = append(won[l.id], i); len(won[l.id]) == 1 {
				winners = append(winners, l.id)
			}
		}
	}
	return winners, won
}

func (e *eventLog) flushLeaders() {
	e.pendingSince = time.Time{}
	nodes := e.nodes()
	winners, won := e.pendingLeaders()
	for _, id := range winners {
		var groups, terms []string
		for _, i := range won[id] {
			e.logged[i] = e.seen[i]
			groups, terms = append(groups, strconv.Itoa(i+1)), append(terms, strconv.FormatUint(e.seen[i].term, 10))
		}
		e.log.Info("new leader elected", "leader", id, "addr", nodes[id].ClientAddr, "peer_addr", nodes[id].PeerAddr,
			"self", id == e.self, "groups", strings.Join(groups, ","), "terms", strings.Join(terms, ","))
	}
}

// members logs how the Raft configuration has changed.
func (e *eventLog) members(now time.Time, current []raft.Server) {
	if slices.Equal(current, e.servers) {
		return
	}
	before := map[raft.ServerID]raft.Server{}
	for _, s := range e.servers {
		before[s.ID] = s
	}
	e.servers = current
	voters, addrs := 0, []string{}
	for _, s := range current {
		addrs = append(addrs, string(s.Address))
		if s.Suffrage == raft.Voter {
			voters++
			delete(e.joining, s.ID)
		} else if _, known := before[s.ID]; !known {
			e.joining[s.ID] = now
		}
	}
	if len(before) == 0 {
		e.log.Info("cluster membership", "peer_addrs", strings.Join(addrs, ","), "voters", voters)
		return
	}
	changed := func(what string, s raft.Server) {
		e.log.Info("membership changed: "+what, "node", s.ID, "peer_addr", s.Address, "voter", s.Suffrage == raft.Voter, "voters", voters)
	}
	for _, s := range current {
		switch was, known := before[s.ID]; {
		case !known:
			changed("node joined", s)
		case was.Suffrage != s.Suffrage && s.Suffrage == raft.Voter:
			changed("node promoted to voter", s)
		case was.Suffrage != s.Suffrage:
			changed("node demoted to non-voter", s)
		case was.Address != s.Address && !strings.HasPrefix(string(s.Address), nowhere):
			changed("node has a new address", s)
		}
		delete(before, s.ID)
	}
	for id, s := range before {
		changed("node removed", s)
		delete(e.joining, id)
		delete(e.unreachable, id)
	}
}

// health logs once when a member stops answering, answers again or is slow to join.
func (e *eventLog) health(now time.Time, silence func(id string) time.Duration) {
	for _, s := range e.servers {
		down := silence(string(s.ID)) >= unreachableAfter
		if down && !e.unreachable[s.ID] {
			e.log.Warn("node is unreachable", "node", s.ID, "peer_addr", s.Address)
		} else if !down && e.unreachable[s.ID] {
			e.log.Info("node is reachable again", "node", s.ID, "peer_addr", s.Address)
		}
		e.unreachable[s.ID] = down
		if since, ok := e.joining[s.ID]; ok && now.Sub(since) >= slowJoinAfter {
			e.log.Warn("joining node has not caught up yet; check that its peer address is reachable", "node", s.ID, "peer_addr", s.Address)
			delete(e.joining, s.ID)
		}
	}
}
