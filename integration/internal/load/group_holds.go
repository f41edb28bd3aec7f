package load

import (
	"cmp"
	"slices"
	"time"
)

// briefHold is how long a whole group may be held before the TTLs of its locks and leases stop (GROUPS.md).
const briefHold = 250 * time.Millisecond

// groupHolds has the times in which a transaction held all keys of a group.
type groupHolds struct {
	since map[int]int64 // the start of each group's present hold
	stops []span        // the parts of the ended holds beyond briefHold
}

// SetGroupHeld records whether a transaction holds a whole group from now on.
func (c *Clock) SetGroupHeld(group int, held bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h, now := &c.holds, int64(time.Since(c.start))
	since, wasHeld := h.since[group]
	switch {
	case held && !wasHeld:
		if h.since == nil {
			h.since = map[int]int64{}
		}
		h.since[group] = now
	case wasHeld && !held:
		delete(h.since, group)
		if stop := since + int64(briefHold); stop < now {
			h.stops = append(h.stops, span{stop, now})
		}
	}
}

// presentStops is stops for the holds that have not ended.
func (h *groupHolds) presentStops() (spans []span) {
	for _, since := range h.since {
		spans = append(spans, span{since + int64(briefHold), since + openEnded})
	}
	return spans
}

// Listing announces a request that lists the keys of all groups, until end is called. Every transaction across
// groups that comes after it may have to wait for it.
func (c *Clock) Listing() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, now := len(c.listings), int64(time.Since(c.start))
	c.listings = append(c.listings, span{now, now + openEnded})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.listings[at].to = int64(time.Since(c.start))
	}
}

// timeWithoutListings returns how much time has passed since a moment while no Listing was under way.
func (c *Clock) timeWithoutListings(since time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	from, now := int64(since.Sub(c.start)), int64(time.Since(c.start))
	return time.Duration(now - from - overlap(union(c.listings), from, now))
}

// union merges lists of spans into one in which they are sorted and apart.
func union(lists ...[]span) (merged []span) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range all {
		if last := len(merged) - 1; last >= 0 && s.from <= merged[last].to {
			merged[last].to = max(merged[last].to, s.to)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}

// overlap returns the ns between two times that are in spans, which must be apart.
func overlap(spans []span, from, to int64) (total int64) {
	for _, s := range spans {
		total += max(0, min(s.to, to)-max(s.from, from))
	}
	return total
}
