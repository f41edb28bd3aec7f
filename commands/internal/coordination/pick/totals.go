package pick

import (
	"strings"

	"coordd/commands/internal/glob"
	"coordd/store"
)

// Totals are sums over pools.
type Totals struct {
	Pools, Tickets int
	// Unavailable counts the pools in which no member is up. It leaves out sets whose only sign of being a pool
	// is their members' TTLs, which may be caches.
	Unavailable int
	members     [numStates]int
}

// Members yields each state of PICKINFO FULL with the number of members in it.
func (t Totals) Members(yield func(state string, n int) bool) {
	for s := range numStates {
		if !yield(s.String(), t.members[s]) {
			return
		}
	}
}

// Up returns the number of members that can be picked.
func (t Totals) Up() int { return t.members[stateUp] }

// AddPage adds the pools on a page of a database.
func (t *Totals) AddPage(tx *store.Tx, cursor uint64, count int) (next uint64) {
	return Summarize(tx, Selection{Pattern: "*"}, cursor, count, func(s Summary) {
		t.Pools += s.Pools
		t.Tickets += s.Tickets
		t.Unavailable += s.Unavailable
		for state, n := range s.members {
			t.members[state] += n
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
		if !included && !isUsed(tx, name) && !isRemembered(tx, name) {
			return
		}
		if matcher := glob.NewMatcher(tx, selected.Pattern); matcher.Fits(name) {
			s, _ := statusOf(tx, name)
			visit(Summary{s.counts(tx, name), tx.DB(), name})
		}
	})
}
