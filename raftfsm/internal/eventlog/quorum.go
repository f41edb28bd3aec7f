package eventlog

import (
	"context"
	"fmt"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

const (
	quorumInterval = 500 * time.Millisecond
	startupGrace   = 5 * time.Second // the nodes of a cluster do not all start at the same moment
	stuckElections = 15              // without a leader, that deserve a warning
)

// WatchQuorum logs once when the node loses its quorum, naming the missing nodes, and once when
// every group has a leader again. It returns when ctx ends.
func (w Watcher) WatchQuorum(ctx context.Context) {
	led, grace := time.Now(), startupGrace
	var lost, stuck bool
	var observed time.Duration // of the outage; counted in checks, so that a pause of this process adds nothing
	wait.EveryTick(ctx, quorumInterval, func() {
		observed += quorumInterval
		group, leaderless := w.leaderless()
		if !leaderless {
			if lost || stuck {
				w.Log.Info("quorum restored", "outage", time.Since(led).Round(time.Millisecond).String())
			}
			led, observed, grace = time.Now(), 0, quorumInterval*3/2
			lost, stuck = false, false
		}
		if !leaderless || lost || observed < grace {
			return
		}
		missing := w.missingMajority(group)
		switch _, leaderless = w.leaderless(); {
		case ctx.Err() != nil || !leaderless:
		case missing != "":
			w.Log.Warn("quorum lost, " + missing)
			lost = true
		case !stuck && observed > stuckElections*w.ElectionTime:
			w.Log.Warn("no leader is known; check that the other nodes can reach this one, and their disk and network latency")
			stuck = true
		}
	})
}

// leaderless returns the first group without a known leader.
func (w Watcher) leaderless() (group uint32, found bool) {
	for _, group := range w.Groups.Required() {
		if leader, _ := w.Groups.Leader(group); leader.ID == "" {
			return group, true
		}
	}
	return 0, false
}

// missingMajority says which nodes a group lacks for a majority, or returns "" if it has one.
func (w Watcher) missingMajority(group uint32) string {
	voters := cluster.Voters(w.Groups.Servers(group))
	missing := w.Unreachable(voters)
	reached := len(voters) - len(missing)
	if reached > len(voters)/2 || len(voters) == 0 { // a joining node has no configuration yet
		return ""
	}
	return fmt.Sprintf("no majority: %d of %d nodes can be reached, and commands that need them get CLUSTERDOWN until more are (%s); "+
		"start the other nodes; if too many are permanently lost, see coordd help recover", reached, len(voters), rpc.Reasons(missing))
}
