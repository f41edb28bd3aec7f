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
	var commands []string
	remove := "coordd cluster remove "
	if via := r.Node(r.ReportedBy); via != nil {
		remove += "--addr " + via.Addr + " "
	}
	for _, g := range r.Groups {
		for _, replica := range g.Replicas {
			if g.HealthyVoters == g.Quorum && replica.Voter && !r.Node(replica.Node).Up {
				groups, commands = append(groups, g.ID), append(commands, remove+replica.Node)
			}
		}
	}
	if len(groups) == 0 {
		return ""
	}
	slices.Sort(commands)
	return fmt.Sprintf("%s; restart the voters that are down, or replace them and run: %s",
		problem{"one more failure loses the quorum", slices.Compact(groups)}, strings.Join(slices.Compact(commands), " && "))
}
