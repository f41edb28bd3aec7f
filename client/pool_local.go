package client

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"coordd/internal/rendezvous"
)

// localMembers is a pool as it was last seen, without the members that are out of rotation until further notice.
type localMembers struct {
	all []*localMember // by name
}

type localMember struct {
	name      string
	hash      uint64 // of the name
	weight    float64
	downUntil time.Time
	credit    float64 // of the smooth weighted round robin
}

// replace takes a reply to PICKINFO. The members that stay keep their place in the rotation.
func (l *localMembers) replace(info map[string]any) {
	credits := map[string]float64{}
	for _, m := range l.all {
		credits[m.name] = m.credit
	}
	l.all = nil
	for _, name := range slices.Sorted(maps.Keys(info)) {
		member := fields(info[name])
		weight, _ := strconv.ParseFloat(fmt.Sprint(member["weight"]), 64)
		upIn, _ := member["up-in"].(int64)
		if member["state"] != stateDrained && upIn >= 0 && weight > 0 {
			downUntil := time.Now().Add(time.Duration(upIn) * time.Millisecond)
			l.all = append(l.all, &localMember{name, rendezvous.Hash(name), weight, downUntil, credits[name]})
		}
	}
}

func (l *localMembers) markDown(name string, d time.Duration) {
	until := time.Now().Add(d)
	for _, m := range l.all {
		if m.name == name && m.downUntil.Before(until) {
			m.downUntil = until
		}
	}
}

// choose takes a member that is down for a while only if there is no other.
func (l *localMembers) choose(r pickRequest) (name string, ok bool) {
	now := time.Now()
	allowed := slices.DeleteFunc(slices.Clone(l.all), func(m *localMember) bool { return slices.Contains(r.except, m.name) })
	if up := slices.DeleteFunc(slices.Clone(allowed), func(m *localMember) bool { return m.downUntil.After(now) }); len(up) > 0 {
		allowed = up
	}
	switch {
	case len(allowed) == 0:
		return "", false
	case r.subject != nil:
		return memberFor(allowed, *r.subject), true
	}
	return nextInRotation(allowed).name, true
}

func nextInRotation(members []*localMember) *localMember {
	best, total := members[0], 0.0
	for _, m := range members {
		m.credit += m.weight
		total += m.weight
		if m.credit > best.credit {
			best = m
		}
	}
	best.credit -= total
	return best
}

// memberFor returns what PICK HASH does.
func memberFor(members []*localMember, subject string) string {
	n := len(members)
	names, hashes, weights := make([]string, n), make([]uint64, n), make([]float64, n)
	for i, m := range members {
		names[i], hashes[i], weights[i] = m.name, m.hash, m.weight
	}
	skipNone := func(int) bool { return false }
	return names[rendezvous.Choose(rendezvous.Seed(subject), names, hashes, weights, skipNone)]
}
