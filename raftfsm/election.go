package raftfsm

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	maxElectionShift = 3 // limits how often the election timeouts double
	electionSyncs    = 6 // candidate and voter sync twice each, and the rest is margin
)

// electionBackoff lengthens the timeouts while elections keep failing, as they do when a vote
// takes longer than a timeout. It counts terms, so pre-votes without a majority do not count.
type electionBackoff struct {
	term    uint64
	changed time.Time // when term did
	recent  int       // terms in quick succession
}

// update returns by how many doublings the timeouts should now exceed the configured ones.
func (b *electionBackoff) update(term uint64, electionTimeout time.Duration) (shift int) {
	shift = min(max(b.recent-1, 0), maxElectionShift) // the first retry may be after a split vote
	switch {
	case term != b.term:
		b.term, b.changed = term, time.Now()
		b.recent++
	case time.Since(b.changed) > 4*electionTimeout<<shift:
		b.recent = 0
	}
	return shift
}

// adjustTimeouts is called by the goroutine that steers the group.
func (g *Group) adjustTimeouts() {
	if g.abstains.Load() {
		return
	}
	leader, term := g.Leader()
	heartbeat, election := g.node.cfg.HeartbeatTimeout, g.node.electionTimeout()
	shift := g.backoff.update(term, election)
	if leader != "" {
		shift = 0
	}
	// Followers back off too, or one that has voted would start the next election while the
	// candidate waits for a slower one.
	heartbeat <<= shift
	election = max(election<<shift, min(electionSyncs*g.pipelining.sync.lowest(), election<<maxElectionShift))
	if c := g.raft.ReloadableConfig(); c.HeartbeatTimeout == heartbeat && c.ElectionTimeout == election {
		return
	}
	if err := g.reload(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election }); err != nil {
		g.node.fatal(err)
	}
}

func (n *Node) electionTimeout() time.Duration {
	return max(n.cfg.ElectionTimeout, n.cfg.HeartbeatTimeout)
}

// reload changes raft's settings.
func (g *Group) reload(change func(*raft.ReloadableConfig)) error {
	g.reloading.Lock()
	defer g.reloading.Unlock()
	c := g.raft.ReloadableConfig()
	change(&c)
	return g.raft.ReloadConfig(c)
}

// replaceCrashedLeader starts an election at once if the leader has crashed. The voters take
// turns, in an order that spreads the groups over them. One that is replaying its log goes last.
func (g *Group) replaceCrashedLeader() {
	leader, _ := g.Leader()
	if !g.node.inbound.crashed(leader) || g.abstains.Load() || g.node.selfDrained() {
		return
	}
	candidates := without(g.eligibleVoters(), leader)
	rank := slices.IndexFunc(candidates, func(m Member) bool { return m.ID == g.node.id })
	if rank < 0 || g.campaigning.Swap(true) {
		return
	}
	turn := (rank + int(g.ID)) % len(candidates)
	if g.trans.Replaying() {
		turn += 2 * len(candidates)
	}
	g.goFunc(func() {
		defer g.campaigning.Store(false)
		g.trans.Campaign(turn)
	})
}
