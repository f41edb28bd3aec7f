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
	wait.EveryTick(ctx, quorumInterval, func() {
		outage := time.Since(led).Round(time.Millisecond)
		group, leaderless := w.leaderless()
		if !leaderless {
			if lost || stuck {
				w.Log.Info("quorum restored", "outage", outage.String())
			}
			led, grace, lost, stuck = time.Now(), quorumInterval*3/2, false, false
		}
		if !leaderless || lost || outage < grace {
			return
		}
		missing := w.missingMajority(group)
		switch _, leaderless = w.leaderless(); {
		case ctx.Err() != nil || !leaderless:
		case missing != "":
			w.Log.Warn("quorum lost, " + missing)
			lost = true
		case !stuck && outage > stuckElections*w.ElectionTime:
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
