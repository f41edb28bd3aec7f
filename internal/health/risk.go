package health

import (
	"fmt"
	"slices"
	"strings"
)

// quorumRisk describes the groups that unreachable voters have left with a bare quorum, and the
// remedy. It returns "" if there are none.
func (r *Report) quorumRisk() string {
	var groups []int
	var down []string
	for _, g := range r.Groups {
		for _, replica := range g.Replicas {
			if g.HealthyVoters == g.Quorum && replica.Voter && !r.Node(replica.Node).Up {
				groups, down = append(groups, g.ID), append(down, replica.Node)
			}
		}
	}
	if len(groups) == 0 {
		return ""
	}
	slices.Sort(down)
	return fmt.Sprintf("%s; restart the voters that are down, or replace them and %s",
		problem{"one more failure loses the quorum", slices.Compact(groups)}, r.howToRemove(slices.Compact(down)))
}

// howToRemove prefers the reporting node's address. The command line needs some node with a client port.
func (r *Report) howToRemove(ids []string) string {
	via := r.Node(r.ReportedBy)
	if via == nil || via.Addr == "" {
		i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.Up && n.Addr != "" })
		if i < 0 {
			return "send from your program: CLUSTER FORGET " + strings.Join(ids, ", then CLUSTER FORGET ")
		}
		via = &r.Nodes[i]
	}
	remove := "coordd cluster remove --addr " + via.Addr + " "
	return "run: " + remove + strings.Join(ids, " && "+remove)
}
