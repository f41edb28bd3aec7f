package health

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxLag is the lag in entries above which a replica is reported. Nodes answer at slightly
// different times, so a busy cluster always shows some.
const maxLag = 5000

// View is what one node knows of one group. Nodes exchange it as JSON.
type View struct {
	Leads   bool            `json:"leads"`
	Term    uint64          `json:"term"`
	Commit  uint64          `json:"commit"`
	Applied uint64          `json:"applied"`
	Fault   string          `json:"fault,omitempty"`   // why this replica cannot store entries
	Standby bool            `json:"standby,omitempty"` // this replica is arriving or leaving, and serves no reads
	Members map[string]Peer `json:"members"`           // the Raft configuration, by node ID
}

// Peer is what a node knows of a member of a group.
type Peer struct {
	Voter bool   `json:"voter"`
	Index uint64 `json:"index"` // the last entry that it is known to have; 0 if unknown
	// Only a leader sets these.
	Silent     bool `json:"silent,omitempty"`
	Stalled    bool `json:"stalled,omitempty"`
	Installing bool `json:"installing,omitempty"` // a snapshot
}

// Views holds the views of the nodes that answered, by node ID and group ID.
type Views map[string]map[int]View

// Assess completes a report that lists the nodes, and the groups with their slots.
func (r *Report) Assess(views Views) {
	slices.SortFunc(r.Nodes, func(a, b Node) int { return cmp.Or(cmp.Compare(a.Addr, b.Addr), cmp.Compare(a.ID, b.ID)) })
	for i := range r.Nodes {
		n := &r.Nodes[i]
		n.Role, n.Leads, n.Hosts = "nonvoter", []int{}, []int{}
	}
	var found problems
	r.State, r.FailureTolerance = Healthy, len(r.Nodes)
	for i := range r.Groups {
		g := &r.Groups[i]
		r.assessGroup(g, views, &found)
		r.FailureTolerance = min(r.FailureTolerance, g.FailureTolerance)
		if !g.Available {
			r.State = Unavailable
		}
	}
	r.Problems = found.lines()
	for i, n := range r.Nodes {
		if !n.Up {
			r.Nodes[i].Role = "unknown"
			r.Problems = append(r.Problems, fmt.Sprintf("node %s is unreachable: %s", n.Name(), n.Error))
		}
		if n.DirectoryLost != "" {
			r.Problems = append(r.Problems, fmt.Sprintf("node %s has lost its data directory: %s; run coordd backup before you stop any node", n.Name(), n.DirectoryLost))
		}
		if n.TLSProblem != "" {
			r.Problems = append(r.Problems, fmt.Sprintf("node %s has a problem with its certificate: %s", n.Name(), n.TLSProblem))
		}
		if n.Disk != nil && n.Disk.Low {
			r.Problems = append(r.Problems, fmt.Sprintf("node %s is low on disk space, so growing writes fail: %s", n.Name(), n.Disk))
		}
	}
	if risk := r.quorumRisk(); risk != "" {
		r.Problems = append(r.Problems, risk)
	}
	if r.Reshard != nil && r.Reshard.Error != "" {
		r.Problems = append(r.Problems, "resharding is held up: "+r.Reshard.Error)
	}
	if r.State == Healthy && len(r.Problems) > 0 {
		r.State = Degraded
	}
}

// newestView prefers the leader of the highest term, since a deposed one may not know yet.
func (r *Report) newestView(group int, views Views) (from string, best View) {
	for _, n := range r.Nodes {
		v, ok := views[n.ID][group]
		if ok && (from == "" || v.Term > best.Term || v.Term == best.Term && !best.Leads && (v.Leads || v.Commit > best.Commit)) {
			from, best = n.ID, v
		}
	}
	return from, best
}

func (r *Report) assessGroup(g *Group, views Views, found *problems) {
	from, best := r.newestView(g.ID, views)
	g.Term, g.Commit, g.Replicas = best.Term, best.Commit, []Replica{}
	for _, peer := range best.Members {
		if peer.Voter {
			g.Voters++
		}
	}
	for i := range r.Nodes {
		if problem := g.addReplica(&r.Nodes[i], best, views); problem != "" {
			found.add(g.ID, "node "+r.Nodes[i].Name()+" "+problem)
		}
	}
	wanted := min(r.Replicas, len(r.Nodes))
	g.UnderReplicated = g.ID != 0 && g.HealthyVoters < wanted
	g.Quorum = g.Voters/2 + 1
	g.FailureTolerance = max(g.HealthyVoters-g.Quorum, 0)
	switch {
	case g.HealthyVoters < g.Quorum:
		found.add(g.ID, fmt.Sprintf("no quorum: %d of %d voters healthy, %d needed", g.HealthyVoters, g.Voters, g.Quorum))
	case !best.Leads || best.Fault != "":
		found.add(g.ID, "no reachable leader")
	default:
		g.Available, g.Leader = true, from
		if g.UnderReplicated {
			found.add(g.ID, fmt.Sprintf("under-replicated: %d of %d replicas healthy", g.HealthyVoters, wanted))
		}
		leader := r.Node(from)
		leader.Leads = append(leader.Leads, g.ID)
		if len(g.Slots) > 0 {
			leader.Role = "leader"
		}
	}
}

// addReplica records n's part in the group. If n is up, it returns what is wrong with that part.
func (g *Group) addReplica(n *Node, best View, views Views) (problem string) {
	peer, member := best.Members[n.ID]
	if !member {
		return ""
	}
	own, answered := views[n.ID][g.ID]
	replica := Replica{Node: n.ID, Voter: peer.Voter}
	index := cmp.Or(own.Applied, peer.Index)
	lag := g.Commit - min(index, g.Commit)
	if index > 0 {
		replica.Lag = &lag
		if n.Lag == nil || *n.Lag < lag {
			n.Lag = &lag
		}
	}
	switch {
	case !n.Up:
	case !answered:
		problem = "is starting"
	case own.Fault != "":
		problem = "cannot store entries: " + own.Fault
	case !peer.Voter && g.Assigned != nil: // a planned move, or a node that only follows the registry
		replica.Healthy = !peer.Silent && !peer.Installing
	case peer.Silent:
		problem = "does not answer the leader"
	case peer.Stalled:
		problem = "answers the leader's heartbeats but makes no progress"
	case peer.Installing:
		problem = "is receiving a snapshot"
	case !peer.Voter:
		replica.Healthy, problem = true, "is not a voter yet"
	case lag > maxLag:
		replica.Healthy, problem = true, fmt.Sprintf("is more than %d entries behind", maxLag)
	default:
		replica.Healthy = true
	}
	if peer.Voter && replica.Healthy {
		g.HealthyVoters++
	}
	if peer.Voter && n.Role != "leader" {
		n.Role = "follower"
	}
	if g.ID != 0 && (!n.Up || answered && !own.Standby) {
		n.Hosts = append(n.Hosts, g.ID)
	}
	g.Replicas = append(g.Replicas, replica)
	return problem
}

// QuorumsThatNeed returns the groups that already lack a voter, and would lose their quorum if
// the node stopped too. Groups without a quorum, and those too small to ever spare a voter, are
// left out, since waiting would not help them.
func (r *Report) QuorumsThatNeed(node string) (groups []int) {
	for _, g := range r.Groups {
		votes := slices.ContainsFunc(g.Replicas, func(x Replica) bool { return x.Node == node && x.Voter && x.Healthy })
		if votes && g.HealthyVoters == g.Quorum && g.Voters > g.Quorum {
			groups = append(groups, g.ID)
		}
	}
	return groups
}

// Node returns the node with an ID, or nil.
func (r *Report) Node(id string) *Node {
	if i := slices.IndexFunc(r.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &r.Nodes[i]
	}
	return nil
}

// problems merges the findings that several groups share.
type problems []problem

type problem struct {
	text   string
	groups []int
}

func (p *problems) add(group int, text string) {
	i := slices.IndexFunc(*p, func(known problem) bool { return known.text == text })
	if i < 0 {
		i, *p = len(*p), append(*p, problem{text: text})
	}
	(*p)[i].groups = append((*p)[i].groups, group)
}

func (p problems) lines() []string {
	lines := []string{}
	for _, each := range p {
		lines = append(lines, each.String())
	}
	return lines
}

func (p problem) String() string {
	noun := "group"
	if len(p.groups) > 1 {
		noun = "groups"
	}
	return fmt.Sprintf("%s (%s %s)", p.text, noun, FormatIDs(p.groups))
}

// FormatIDs abbreviates ascending group IDs, as in "0-3,7".
func FormatIDs(ids []int) string {
	var parts []string
	for len(ids) > 0 {
		run := 1
		for run < len(ids) && ids[run] == ids[0]+run {
			run++
		}
		part := strconv.Itoa(ids[0])
		if run > 1 {
			part += "-" + strconv.Itoa(ids[run-1])
		}
		parts, ids = append(parts, part), ids[run:]
	}
	return strings.Join(parts, ",")
}
