package raftfsm

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

const (
	leaderlessFor = 5 * time.Second // an ordinary election is over by then
	leaderlessSay = time.Minute     // between two lines: the last one is to be found among raft's own
)

// keepVigil tells the operator when the node waits for a majority, and for whom: what raft
// logs then is about votes and connections.
func (n *Node) keepVigil() {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	led, said := time.Now(), time.Time{}
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-t.C:
		}
		if n.led() {
			led, said = time.Now(), time.Time{}
			continue
		}
		if time.Since(led) < leaderlessFor || time.Since(said) < leaderlessSay {
			continue
		}
		if line := n.lacks(); line != "" {
			n.log.Warn(line)
			said = time.Now()
		}
	}
}

// led tells whether every group has a leader, as far as this node knows.
func (n *Node) led() bool {
	for id := range uint32(n.Groups() + 1) {
		if _, leader := n.Group(id).raft.LeaderWithID(); leader == "" {
			return false
		}
	}
	return true
}

// lacks says who is missing for a majority; "" where nobody is.
func (n *Node) lacks() string {
	var addrs []string
	voters := map[string]bool{}
	for _, s := range n.Group(MetaGroup).raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		if voters[string(s.ID)] = true; string(s.ID) != n.id {
			addrs = append(addrs, string(s.Address))
		}
	}
	hellos, missing := n.greetAll(addrs)
	for addr, h := range hellos {
		if h.Cluster != n.Cluster() || !voters[h.ID] {
			missing[addr] = errors.New("a different node is at this address")
		}
	}
	there := len(voters) - len(missing)
	if there > len(voters)/2 {
		return ""
	}
	var reasons []string
	for _, addr := range slices.Sorted(maps.Keys(missing)) {
		reasons = append(reasons, addr+": "+inShort(missing[addr]))
	}
	return fmt.Sprintf("no majority: %d of %d nodes can be reached, and clients get CLUSTERDOWN until more are (%s); "+
		"start the other nodes; if too many are permanently lost, see coordd help recover", there, len(voters), strings.Join(reasons, "; "))
}
