package raftfsm

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	quorumInterval = 500 * time.Millisecond
	startupGrace   = 5 * time.Second // the nodes of a cluster do not all start at the same moment
	stuckElections = 15              // heartbeat plus election timeouts without a leader that deserve a warning
)

// keepVigil logs once when the node loses its quorum, naming the missing nodes, and once
// when every group has a leader again.
func (n *Node) keepVigil() {
	led, grace := time.Now(), startupGrace
	var lost, stuck bool
	for tick := time.Tick(quorumInterval); ; {
		select {
		case <-n.ctx.Done():
			return
		case <-tick:
		}
		outage := time.Since(led).Round(time.Millisecond)
		if n.led() {
			if lost || stuck {
				n.log.Info("quorum restored", "outage", outage.String())
			}
			led, grace, lost, stuck = time.Now(), quorumInterval*3/2, false, false
			continue
		}
		if lost || outage < grace {
			continue
		}
		switch missing := n.lacks(); {
		case n.ctx.Err() != nil || n.led():
		case missing != "":
			n.log.Warn("quorum lost, " + missing)
			lost = true
		case !stuck && outage > stuckElections*(n.cfg.HeartbeatTimeout+n.cfg.ElectionTimeout):
			n.log.Warn("no leader is known; check that the other nodes can reach this one, and their disk and network latency")
			stuck = true
		}
	}
}

// led tells whether every group has a leader, as far as this node knows.
func (n *Node) led() bool { return n.leaderless() == nil }

// leaderless returns the first route without a known leader, or nil.
func (n *Node) leaderless() *Route {
	for _, r := range n.requiredRoutes() {
		if r.leader().ID == "" {
			return r
		}
	}
	return nil
}

// lacks says who is missing for a majority of the first leaderless group; "" where nobody is.
func (n *Node) lacks() string {
	var addrs []string
	voters := map[string]bool{}
	for _, m := range votersOf(cmp.Or(n.leaderless(), n.Route(MetaGroup)).Servers()) {
		if voters[m.ID] = true; m.ID != n.id {
			addrs = append(addrs, m.PeerAddr)
		}
	}
	hellos, missing := n.greetAll(addrs)
	for addr, h := range hellos {
		if h.Cluster != n.Cluster() || !voters[h.ID] {
			missing[addr] = errors.New("a different node is at this address")
		}
	}
	there := len(voters) - len(missing)
	if there > len(voters)/2 || len(voters) == 0 { // a joining node has no configuration yet
		return ""
	}
	var reasons []string
	for _, addr := range slices.Sorted(maps.Keys(missing)) {
		reasons = append(reasons, addr+": "+inShort(missing[addr]))
	}
	return fmt.Sprintf("no majority: %d of %d nodes can be reached, and commands that need them get CLUSTERDOWN until more are (%s); "+
		"start the other nodes; if too many are permanently lost, see coordd help recover", there, len(voters), strings.Join(reasons, "; "))
}
