package raftfsm

import (
	"maps"
	"time"

	"github.com/hashicorp/raft"
)

// watchEvents logs changes of leaders, members and their reachability until the node closes.
func (n *Node) watchEvents() {
	events := newEventLog(n.log, n.id, n.Groups(), n.knownNodes)
	for tick := time.Tick(eventInterval); ; {
		select {
		case <-n.ctx.Done():
			return
		case <-tick:
		}
		now, leaders := time.Now(), make([]leadership, n.Groups())
		for i := range leaders {
			if id, term := n.Route(uint32(i + 1)).Leader(); id != "" {
				leaders[i] = leadership{id, term}
			}
		}
		events.logged = append(events.logged, make([]leadership, len(leaders)-len(events.logged))...)
		events.members(now, n.Group(MetaGroup).raft.GetConfiguration().Configuration().Servers)
		maps.DeleteFunc(events.joining, func(id raft.ServerID, _ time.Time) bool {
			return !n.placement().assigns(MetaGroup, string(id)) // it is meant to stay a non-voter
		})
		events.health(now, n.Silent)
		events.leaders(now, leaders)
	}
}
