package raftfsm

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// maxGroups is the highest id of a data group.
const maxGroups = 1024

// Placement says which groups exist and where they should run. Each group's leader moves
// its Raft configuration toward it; Route.Servers shows how far it has come.
type Placement struct {
	Groups   int                 // data groups; never decreases
	Replicas map[uint32][]string // node IDs by group; no entry means every node. For group 0, its voters.
	Leaders  map[uint32]string   // the preferred leader by group
}

// placementRecord is a Placement as the registry stores it.
type placementRecord struct {
	Placement
	Founders map[uint32][]Member // the initial voters of each group created at run time
}

// assigns reports whether a node should vote in a group.
func (p Placement) assigns(group uint32, id string) bool {
	ids, placed := p.Replicas[group]
	return !placed || slices.Contains(ids, id)
}

func (p Placement) equal(q Placement) bool {
	return p.Groups == q.Groups && maps.EqualFunc(p.Replicas, q.Replicas, slices.Equal) && maps.Equal(p.Leaders, q.Leaders)
}

// Placement returns a copy of the placement in this node's registry. Its maps are not nil.
func (n *Node) Placement() Placement {
	stored := n.placement()
	p := Placement{stored.Groups, map[uint32][]string{}, map[uint32]string{}}
	for id, nodes := range stored.Replicas {
		p.Replicas[id] = slices.Clone(nodes)
	}
	maps.Copy(p.Leaders, stored.Leaders)
	return p
}

// parsedPlacement is a record and the text it was decoded from. It is shared and read-only.
type parsedPlacement struct {
	placementRecord
	text string // "" if no placement was ever set
}

func (n *Node) placement() *parsedPlacement {
	text, _ := n.registry.get(placementName)
	p := n.lastPlacement.Load()
	if p == nil || p.text != text || p.Groups == 0 {
		p = &parsedPlacement{text: text}
		if json.Unmarshal([]byte(text), &p.placementRecord) != nil {
			p.Groups = n.InitialGroups()
		}
		n.lastPlacement.Store(p)
	}
	return p
}

// requiredRoutes returns the routes of all groups but the abandoned ones. The meta group is first.
func (n *Node) requiredRoutes() []*Route {
	return slices.DeleteFunc(slices.Clone(n.allRoutes()), (*Route).abandoned)
}

// abandoned reports whether a group is idle and has too few live voters to elect a leader.
func (r *Route) abandoned() bool {
	n := r.node
	if r.leader().ID != "" || !n.idle.has(r.ID) {
		return false
	}
	members, voters, live := n.Route(MetaGroup).Servers(), votersOf(r.Servers()), 0
	for _, m := range voters {
		if hasServer(members, m.ID) && n.Silent(m.ID) <= replaceAfter {
			live++
		}
	}
	return live <= len(voters)/2
}

// InitialGroups returns the number of data groups that the cluster was bootstrapped with.
func (n *Node) InitialGroups() int { return n.nodeFile().Groups }

// SetPlacement replaces the placement if it equals old, and reports whether it did. It
// does not wait for replicas to move. It requires feature version 2.
func (n *Node) SetPlacement(ctx context.Context, old, next Placement) (bool, error) {
	if err := n.RequireFeatureVersion(ctx, featureV2); err != nil {
		return false, fmt.Errorf("placement: %w", err)
	}
	if _, err := n.Group(MetaGroup).ReadIndex(ctx); err != nil {
		return false, err
	}
	current := n.placement()
	if !current.equal(old) {
		return false, nil
	}
	if err := n.checkPlacement(old, next); err != nil {
		return false, err
	}
	record := placementRecord{next, map[uint32][]Member{}}
	maps.Copy(record.Founders, current.Founders)
	for id := uint32(old.Groups + 1); id <= uint32(next.Groups); id++ {
		record.Founders[id] = n.chooseFounders(next, id)
	}
	text, err := json.Marshal(record)
	if err != nil {
		return false, err
	}
	return n.swap(ctx, placementName, current.text, string(text), nil)
}

// chooseFounders returns the live nodes assigned to a new group, or else this node.
func (n *Node) chooseFounders(p Placement, group uint32) []Member {
	founders := slices.DeleteFunc(n.liveMembers(), func(m Member) bool { return !p.assigns(group, m.ID) })
	if len(founders) == 0 {
		return []Member{n.self()}
	}
	return founders
}

func (n *Node) checkPlacement(old, next Placement) error {
	if next.Groups < old.Groups || next.Groups > maxGroups {
		return fmt.Errorf("placement: the number of groups must be between %d and %d, got %d", old.Groups, maxGroups, next.Groups)
	}
	known := n.knownNodes()
	for group, ids := range next.Replicas {
		if group > uint32(next.Groups) {
			return fmt.Errorf("placement: there is no group %d", group)
		}
		if len(ids) == 0 {
			return fmt.Errorf("placement: group %d has no replicas", group)
		}
		for i, id := range ids {
			if _, ok := known[id]; !ok && !n.hasTombstone(id) {
				return fmt.Errorf("placement: group %d: %w %s", group, ErrUnknownNode, id)
			}
			if slices.Contains(ids[:i], id) {
				return fmt.Errorf("placement: group %d lists node %s twice", group, id)
			}
		}
	}
	return nil
}
