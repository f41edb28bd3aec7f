package ring

import "slices"

// Substitutes maps each node that is leaving or has no client port to the node that clients are sent to
// instead. Any node will do, since it forwards commands; all choose the same one. A node that has no port
// itself shows its in-process clients the real cluster.
func (t Topology) Substitutes() (byID map[string]string) {
	closed := slices.Clone(t.Leaving)
	for _, n := range t.Nodes {
		if n.NoClientPort {
			closed = append(closed, n.ID)
		}
	}
	first := slices.IndexFunc(t.Nodes, func(n Node) bool { return !slices.Contains(closed, n.ID) && !n.Down() })
	if len(closed) == 0 || slices.Contains(closed, t.Self) || first < 0 {
		return nil
	}
	byID = map[string]string{}
	for _, id := range closed {
		byID[id] = t.Nodes[first].ID
	}
	return byID
}

// withSubstitutes leaves out the nodes that have one, and gives their groups to it.
func (t Topology) withSubstitutes() Topology {
	substitutes := t.Substitutes()
	if substitutes == nil {
		return t
	}
	t.Nodes = slices.DeleteFunc(slices.Clone(t.Nodes), func(n Node) bool { return substitutes[n.ID] != "" })
	t.Groups = slices.Clone(t.Groups)
	for i := range t.Groups {
		g := &t.Groups[i]
		g.Voters = slices.DeleteFunc(slices.Clone(g.Voters), func(id string) bool { return substitutes[id] != "" })
		if id := substitutes[g.LeaderID]; id != "" {
			g.LeaderID = id
		}
	}
	return t
}
