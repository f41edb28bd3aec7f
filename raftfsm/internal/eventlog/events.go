// Package eventlog tells the operator what happens in the cluster: new leaders, membership changes,
// unreachable nodes, a lost quorum, and those of raft's own messages that are not routine.
package eventlog

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
)

const (
	eventInterval    = wait.Tick
	leaderBatchLimit = 2 * time.Second // longest wait for other groups' elections before a leader is logged
	unreachableAfter = 5 * time.Second
	slowJoinAfter    = time.Minute
)

// Groups is a node's view of its groups; see route.Table.
type Groups interface {
	DataGroups() int
	Required() []uint32
	Leader(group uint32) (_ cluster.Member, term uint64)
	Servers(group uint32) []cluster.Server
	Nodes() map[string]cluster.Member
}

// Watcher logs what one node observes.
type Watcher struct {
	Log    *slog.Logger
	NodeID string
	Groups Groups

	Silent       func(id string) time.Duration
	ShouldVote   func(id string) bool                           // in the meta group
	Unreachable  func(voters []cluster.Member) map[string]error // probes voters; the errors are by address
	ElectionTime time.Duration                                  // the heartbeat plus the election timeout
}

// WatchEvents logs changes of leaders, members and their reachability until ctx ends.
func (w Watcher) WatchEvents(ctx context.Context) {
	events := newEventLog(w.Log, w.NodeID, w.Groups.DataGroups(), w.Groups.Nodes)
	wait.EveryTick(ctx, eventInterval, func() {
		now, leaders := time.Now(), make([]leadership, w.Groups.DataGroups())
		for i := range leaders {
			if m, term := w.Groups.Leader(uint32(i + 1)); m.ID != "" {
				leaders[i] = leadership{m.ID, term}
			}
		}
		events.logged = append(events.logged, make([]leadership, len(leaders)-len(events.logged))...)
		events.members(now, w.Groups.Servers(cluster.MetaGroup))
		maps.DeleteFunc(events.joining, func(id string, _ time.Time) bool { return !w.ShouldVote(id) })
		events.health(now, w.Silent)
		events.leaders(now, leaders)
	})
}

// leadership is a group's leader in one term. It is zero while no leader is known.
type leadership struct {
	id   string
	term uint64
}

// eventLog logs the differences between successive views of the cluster. One goroutine uses it.
type eventLog struct {
	log   *slog.Logger
	self  string
	nodes func() map[string]cluster.Member

	logged, seen []leadership // of the data groups
	pendingSince time.Time    // when seen began to differ from logged

	servers     []cluster.Server
	joining     map[string]time.Time // non-voters that have not been warned about
	unreachable map[string]bool
}

func newEventLog(log *slog.Logger, self string, groups int, nodes func() map[string]cluster.Member) *eventLog {
	return &eventLog{
		log: log, self: self, nodes: nodes, logged: make([]leadership, groups),
		joining: map[string]time.Time{}, unreachable: map[string]bool{},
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
func (e *eventLog) members(now time.Time, current []cluster.Server) {
	if slices.Equal(current, e.servers) {
		return
	}
	before := map[string]cluster.Server{}
	for _, s := range e.servers {
		before[s.ID] = s
	}
	e.servers = current
	voters, addrs := 0, []string{}
	for _, s := range current {
		addrs = append(addrs, s.PeerAddr)
		if s.Voter {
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
	changed := func(what string, s cluster.Server) {
		e.log.Info("membership changed: "+what, "node", s.ID, "peer_addr", s.PeerAddr, "voter", s.Voter, "voters", voters)
	}
	for _, s := range current {
		switch was, known := before[s.ID]; {
		case !known:
			changed("node joined", s)
		case was.Voter != s.Voter && s.Voter:
			changed("node promoted to voter", s)
		case was.Voter != s.Voter:
			changed("node demoted to non-voter", s)
		case was.PeerAddr != s.PeerAddr && !strings.HasPrefix(s.PeerAddr, cluster.Unreachable):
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
		down := silence(s.ID) >= unreachableAfter
		if down && !e.unreachable[s.ID] {
			e.log.Warn("node is unreachable", "node", s.ID, "peer_addr", s.PeerAddr)
		} else if !down && e.unreachable[s.ID] {
			e.log.Info("node is reachable again", "node", s.ID, "peer_addr", s.PeerAddr)
		}
		e.unreachable[s.ID] = down
		if since, ok := e.joining[s.ID]; ok && now.Sub(since) >= slowJoinAfter {
			e.log.Warn("joining node has not caught up yet; check that its peer address is reachable", "node", s.ID, "peer_addr", s.PeerAddr)
			delete(e.joining, s.ID)
		}
	}
}
