package leadership

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/replica"
)

const (
	maxElectionShift = 3 // limits how often the election timeouts double
	electionSyncs    = 6 // candidate and voter sync twice each, and the rest is margin
)

// electionBackoff lengthens the timeouts while elections keep failing, as they do when a vote
// takes longer than a timeout. It counts terms, so pre-votes without a majority do not count.
type electionBackoff struct {
	term     uint64
	changed  time.Time // when term did
	attempts int       // terms seen since a leader was last known
}

// update returns by how many doublings the timeouts should now exceed the configured ones.
func (b *electionBackoff) update(term uint64, hasLeader bool, electionTimeout time.Duration) (shift int) {
	if term != b.term {
		b.term, b.changed = term, time.Now()
		b.attempts++
	}
	// Without a quorum no term begins. A shorter limit would end the backoff during a slow election.
	if hasLeader || time.Since(b.changed) > 4*electionTimeout<<maxElectionShift {
		b.attempts = 0
	}
	return min(max(b.attempts-1, 0), maxElectionShift) // the first retry may be after a split vote
}

// Elections tunes a replica's election timeouts, and starts an election early after a crash.
type Elections struct {
	Group       *Group
	backoff     electionBackoff
	campaigning atomic.Bool
}

// Update must be called periodically and when the leader changes, by one goroutine.
func (e *Elections) Update() {
	if !e.Group.Abstains() {
		e.adjustTimeouts()
		e.replaceCrashedLeader()
	}
}

func (e *Elections) adjustTimeouts() {
	g := e.Group
	heartbeat, election := g.Env.HeartbeatTimeout, g.Env.ElectionTimeout
	shift := e.backoff.update(g.Term(), g.Leader().ID != "", election)
	// Followers back off too, or one that has voted would start the next election while the
	// candidate waits for a slower one.
	heartbeat <<= shift
	election = max(election<<shift, min(electionSyncs*g.Stats.Latency[replica.OpFsync].Lowest(), election<<maxElectionShift))
	if c := g.Raft.ReloadableConfig(); c.HeartbeatTimeout == heartbeat && c.ElectionTimeout == election {
		return
	}
	if err := g.Reload(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election }); err != nil {
		g.Env.Fatal(err)
	}
}

// replaceCrashedLeader campaigns at once if the leader has crashed. The voters take turns, in an
// order that spreads the groups over them. One that is replaying its log goes last.
func (e *Elections) replaceCrashedLeader() {
	g, leader := e.Group, e.Group.Leader().ID
	if !g.Env.Crashed(leader) || g.Env.Drained() {
		return
	}
	candidates := cluster.Without(g.eligibleVoters(), leader)
	rank := cluster.Index(candidates, g.Env.NodeID)
	if rank < 0 || e.campaigning.Swap(true) {
		return
	}
	turn := (rank + int(g.ID)) % len(candidates)
	if g.Transport.Replaying() {
		turn += 2 * len(candidates)
	}
	g.Go(func() {
		defer e.campaigning.Store(false)
		g.Transport.Campaign(turn)
	})
}
