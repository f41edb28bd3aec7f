package health

import (
	"fmt"
	"slices"

	"coordd/internal/slots"
)

// Location says where a key belongs, whether or not it exists.
type Location struct {
	Slot     int    `json:"slot"`
	Group    int    `json:"group"`
	Leader   *Host  `json:"leader"`   // nil if the group is unavailable
	Replicas []Host `json:"replicas"` // the voters, including the leader
}

// Host is a node that has a replica.
type Host struct {
	ID   string `json:"id"`
	Name string `json:"name"` // Node.Name
	Up   bool   `json:"up"`
}

// Locations are those of several keys.
type Locations []Location

// Locate returns the location of each key.
func (r *Report) Locate(keys []string) (Locations, error) {
	found := make(Locations, len(keys))
	for i, key := range keys {
		slot := int(slots.Of(key))
		owner := slices.IndexFunc(r.Groups, func(g Group) bool { return g.owns(slot) })
		if owner < 0 {
			return nil, fmt.Errorf("the status report names no group for slot %d", slot)
		}
		found[i] = r.location(slot, r.Groups[owner])
	}
	return found, nil
}

func (g Group) owns(slot int) bool {
	return slices.ContainsFunc(g.Slots, func(r [2]int) bool { return r[0] <= slot && slot <= r[1] })
}

func (r *Report) location(slot int, g Group) Location {
	l := Location{Slot: slot, Group: g.ID, Replicas: []Host{}}
	for _, replica := range g.Replicas {
		n := r.Node(replica.Node)
		if n == nil || !replica.Voter {
			continue
		}
		host := Host{ID: n.ID, Name: n.Name(), Up: n.Up}
		l.Replicas = append(l.Replicas, host)
		if n.ID == g.Leader {
			l.Leader = &host
		}
	}
	return l
}

// SameGroup reports whether one group has all the keys.
func (ls Locations) SameGroup() bool { return ls.groups() <= 1 }

// SameSlot reports whether one slot has all the keys, so that no reshard can separate them.
func (ls Locations) SameSlot() bool {
	return !slices.ContainsFunc(ls, func(l Location) bool { return l.Slot != ls[0].Slot })
}

func (ls Locations) groups() int {
	seen := map[int]bool{}
	for _, l := range ls {
		seen[l.Group] = true
	}
	return len(seen)
}

// Summary says whether the keys share a group. It is "" for fewer than two.
func (ls Locations) Summary() string {
	switch {
	case len(ls) < 2:
		return ""
	case ls.SameSlot():
		return fmt.Sprintf("The keys share group %d and a slot, so they stay together in a reshard.", ls[0].Group)
	case ls.SameGroup():
		return fmt.Sprintf("The keys share group %d but not a slot, so a reshard can separate them.", ls[0].Group)
	}
	return fmt.Sprintf("The keys are in %d groups. Keys with the same {hash tag} share one.", ls.groups())
}
