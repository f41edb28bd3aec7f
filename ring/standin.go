package ring

import (
	"cmp"
	"slices"
	"time"
)

const (
	askInterval = time.Second         // how often nodes contact each other
	quietAfter  = askInterval * 3 / 2 // a node that has been silent for longer has missed an answer
)

// CutOff reports whether Self knows no leader of a group, and hears from a majority neither of
// its voters nor of those of group 0. If the group is served at all, it is by other nodes.
func (t Topology) CutOff(group int) bool {
	_, known := t.Node(t.Group(group).LeaderID)
	return !known && !t.HearsMajority(group) && !t.HearsMajority(0) && len(t.silentVoters()) > 0
}

// HearsMajority reports whether enough of a group's voters answer Self to elect a leader.
func (t Topology) HearsMajority(group int) bool {
	return len(t.voters(group, Node.answers)) > len(t.Group(group).Voters)/2
}

func (n Node) answers() bool { return n.Silent <= quietAfter }

func (t Topology) voters(group int, keep func(Node) bool) []Node {
	g := t.Group(group)
	return slices.DeleteFunc(slices.Clone(t.Nodes), func(n Node) bool { return !g.IsVoter(n.ID) || !keep(n) })
}

// silentVoters returns the voters of group 0 that do not answer and that a client could dial.
func (t Topology) silentVoters() []Node {
	return t.voters(0, func(n Node) bool { return !n.answers() && n.dialable() })
}

func (n Node) dialable() bool {
	_, port := n.Client()
	return port != 0
}

// standIn chooses the node to name in place of a group's unknown leader. Any node that reaches
// the leader will do, since it forwards commands. Self is the worst choice: it is the only
// node that is known not to, and clients keep a master until it redirects them or disappears.
func (t Topology) standIn(group int) Node {
	if t.CutOff(group) {
		return t.beyondPartition()
	}
	if !t.HearsMajority(group) {
		group = 0
	}
	peers := t.voters(group, func(n Node) bool { return n.ID != t.Self && n.answers() && n.dialable() })
	if len(peers) == 0 {
		self, _ := t.Node(t.Self)
		return self
	}
	// A leader that has just died is overdue before it counts as silent.
	return slices.MinFunc(peers, func(a, b Node) int { return cmp.Compare(max(a.Silent, askInterval), max(b.Silent, askInterval)) })
}

// beyondPartition guesses at a member of the majority. It prefers the last master, as Redis
// does, and puts last the nodes that were down before the others fell silent.
func (t Topology) beyondPartition() Node {
	silent := t.silentVoters()
	since := slices.MinFunc(silent, func(a, b Node) int { return cmp.Compare(a.Silent, b.Silent) }).Silent
	rank := func(n Node) int {
		switch {
		case n.Silent > since+DownAfter:
			return 2
		case n.ID != t.LastMaster:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(silent, func(a, b Node) int { return cmp.Compare(rank(a), rank(b)) })
	if majority := len(t.Group(0).Voters)/2 + 1; len(silent) <= majority {
		return silent[0] // no majority can do without it
	}
	// Any of them may be down. Taking turns frees a client that always asks this node first.
	return silent[int(since/DownAfter)%len(silent)]
}
