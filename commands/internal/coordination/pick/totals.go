package pick

import (
	"strings"

	"coordd/commands/glob"
	"coordd/store"
)

// Totals are sums over pools.
type Totals struct {
	Pools, Tickets int
	Unavailable    int // pools from which no member can be picked
	members        [numStates]int
	health         [healthAbsent + 1]int // complete only for the values that Unhealthy yields
}

// Members yields each state of PICKINFO FULL with the number of members in it.
func (t Totals) Members(yield func(state string, n int) bool) {
	for s := range numStates {
		if !yield(s.String(), t.members[s]) {
			return
		}
	}
}

// Unhealthy yields down, failed and expired with the number of members that have that health, drained or not.
func (t Totals) Unhealthy(yield func(health string, n int) bool) {
	for _, s := range [...]state{stateDown, stateFailed, stateExpired} {
		if !yield(s.String(), t.health[s]) {
			return
		}
	}
}

// Up returns the number of members that can be picked.
func (t Totals) Up() int { return t.members[stateUp] }

// AddSelected adds the selected pools on a page of a database.
func (t *Totals) AddSelected(tx *store.Tx, selected Selection, cursor uint64, count int) (next uint64) {
	return Summarize(tx, selected, cursor, count, func(s Summary) {
		t.Pools += s.Pools
		t.Tickets += s.Tickets
		t.Unavailable += s.Unavailable
		for state, n := range s.members {
			t.members[state] += n
		}
		for health, n := range s.health {
			t.health[health] += n
		}
	})
}

// Summary describes one pool.
type Summary struct {
	Totals
	DB   int
	Name string
}

// Selection chooses pools.
type Selection struct {
	Pattern string
	Prefix  string // unless it is empty, sets and sorted sets with it in database 0 count as pools in any case
}

// Summarize visits the selected pools on a page of a database.
func Summarize(tx *store.Tx, selected Selection, cursor uint64, count int, visit func(Summary)) (next uint64) {
	return candidates{tx}.scan(cursor, count, func(name string) {
		included := selected.Prefix != "" && tx.DB() == 0 && strings.HasPrefix(name, selected.Prefix)
		if matcher := glob.NewMatcher(tx, selected.Pattern); !matcher.Fits(name) || !isPool(tx, name, included) {
			return
		}
		s, _ := statusOf(tx, name)
		counts := s.counts(tx, name)
		usable := counts.Up()
		if infiniteWeights(tx, name) > 0 {
			usable = 0
		}
		if isUnavailable(tx, name, included, usable) {
			counts.Unavailable = 1
		}
		visit(Summary{counts, tx.DB(), name})
	})
}
