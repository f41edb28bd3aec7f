package node

import (
	"reflect"
	"slices"
	"strconv"

	"coordd/internal/health"
	"coordd/raftfsm"
	"coordd/ring/placement"
	"coordd/server/internal/metrics"
)

// describePlacement adds replica and slot moves to a report that lists the groups.
func (n *Node) describePlacement(r *health.Report) {
	r.Replicas, _ = n.replicas()
	if plan, running := n.runningReshard(); running {
		r.Reshard = &health.Reshard{
			Groups: plan.Groups, TotalSlots: plan.TotalSlots, MovedSlots: plan.MovedSlots, From: plan.Move.From, To: plan.Move.To,
			Cancelled: plan.Cancelled, Error: plan.Error,
		}
	}
	if !n.rebalances() {
		return
	}
	current := n.raft.Placement()
	state, err := n.placementState(current, 0)
	r.Rebalancing = err != nil || !reflect.DeepEqual(n.nextPlacement(state), current)
	for id := range r.Groups {
		g := &r.Groups[id]
		g.Assigned = current.Replicas[uint32(id)]
		g.Adding, g.Removing = n.replicaMoves(current, id)
		r.Rebalancing = r.Rebalancing || len(g.Adding)+len(g.Removing) > 0
	}
	for id := len(r.Groups); id <= current.Groups; id++ { // idle groups are not listed
		adding, removing := n.replicaMoves(current, id)
		r.Rebalancing = r.Rebalancing || len(adding)+len(removing) > 0 && n.expectsLeader(id)
	}
}

// replicaMoves returns the live nodes that are to get a vote in a group, and the voters that are to lose theirs.
func (n *Node) replicaMoves(p raftfsm.Placement, group int) (adding, removing []string) {
	voters, assigned := n.groupInfo(group).Voters, p.Replicas[uint32(group)]
	if len(voters) == 0 && n.isLost(group) { // they are unknown, not missing
		return nil, nil
	}
	stays := func(id string) bool { return assigned == nil || slices.Contains(assigned, id) }
	for _, m := range n.currentTopology().Nodes {
		if stays(m.ID) && !slices.Contains(voters, m.ID) && n.liveness(m.ID) == placement.Up {
			adding = append(adding, m.ID)
		}
	}
	return adding, slices.DeleteFunc(voters, stays)
}

// liveVoters counts the voters of a group, and those of them that are up.
func (n *Node) liveVoters(group int) (live, all int) {
	for _, id := range n.groupInfo(group).Voters {
		if all++; n.liveness(id) == placement.Up {
			live++
		}
	}
	return live, all
}

// expectsLeader reports whether enough of a group's voters are up to elect one.
func (n *Node) expectsLeader(group int) bool {
	live, all := n.liveVoters(group)
	return live > all/2
}

func (n *Node) collectPlacement(s *metrics.Scrape) {
	replicas, _ := n.replicas()
	nodes, current := len(n.currentTopology().Nodes), n.raft.Placement()
	s.Gauge("replication_factor", "Nodes that should hold each group; 0 means all.", float64(replicas))
	for _, g := range n.groupSlots()[firstGroup:] {
		label := []string{"group", strconv.Itoa(g.ID)}
		live, _ := n.liveVoters(g.ID)
		_, hosted := n.replica(g.ID)
		adding, removing := n.replicaMoves(current, g.ID)
		s.Gauge("group_slots", "Slots that the group owns.", float64(g.SlotCount()), label...)
		s.Flag("group_hosted", "Whether this node has a replica of the group.", hosted, label...)
		s.Flag("group_under_replicated", "Whether the group has fewer live voters than the replication factor calls for.", live < min(replicas, nodes), label...)
		s.Flag("group_replicas_moving", "Whether the group is gaining or losing a replica.", len(adding)+len(removing) > 0, label...)
	}
	plan, running := n.runningReshard()
	s.Flag("reshard_running", "Whether slots are being moved.", running)
	s.Gauge("reshard_slots_planned", "Slots that the latest reshard set out to move.", float64(plan.TotalSlots))
	s.Gauge("reshard_slots_moved", "Slots that the latest reshard has moved.", float64(plan.MovedSlots))
}
