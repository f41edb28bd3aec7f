package pick

import (
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// state is that of a member. Only one that is up can be picked. A member's health is its state without regard to
// its drain and weight, so it is never stateDrained.
type state int

const (
	stateUp state = iota
	stateDown
	stateDrained
	stateFailed
	stateExpired
	numStates
	// healthAbsent is for a drained member that is not in the pool and has no record.
	healthAbsent = numStates
)

func (s state) String() string {
	return [...]string{"up", "down", "drained", "failed", "expired", "absent"}[s]
}

// status is all that is known of a pool. Any part may be nil.
type status struct {
	members          handler.Collection
	drains, absences *store.Hash
}

func statusOf(tx *store.Tx, pool string) (s status, refusal resp.Reply) {
	s.members, refusal = handler.CollectionAt(tx, pool, false) // first, because the lookup records expiries
	s.drains, s.absences = drainsOf(tx, pool), absencesOf(tx, pool)
	return s, refusal
}

func weightIn(of handler.Collection, m string) (weight float64, present bool) {
	if of == nil {
		return 0, false
	}
	return of.Weight(m)
}

// member is one that a pool has or remembers.
type member struct {
	name    string
	weight  float64
	present bool
}

func (s status) find(name string) member {
	weight, present := weightIn(s.members, name)
	if !present {
		return member{name: name}
	}
	return member{name, weight, true}
}

// stateOf also returns the record that explains the state, if there is one.
func (s status) stateOf(m member) (state, records.Record) {
	if drain, ok := recordIn(s.drains, m.name); ok {
		return stateDrained, drain
	}
	health, record := s.healthOf(m)
	if health == stateUp {
		return stateByWeight(m.weight), record
	}
	return health, record
}

// healthOf is like stateOf.
func (s status) healthOf(m member) (state, records.Record) {
	if m.present && s.members.Standing(m.name).Mark != 0 {
		cause := s.members.MarkCause(m.name)
		return stateDown, records.Record{Time: cause.Since, Reason: cause.Reason}
	}
	if m.present {
		return stateUp, records.Record{}
	}
	switch absence, recorded := recordIn(s.absences, m.name); {
	case !recorded:
		return healthAbsent, absence
	case absence.Data == store.AbsenceFailed:
		return stateFailed, absence
	default:
		return stateExpired, absence
	}
}

func stateByWeight(weight float64) state {
	if weight > 0 {
		return stateUp
	}
	return stateDrained
}

// eachMarked visits the members that have a drain or a mark, present or not.
func (s status) eachMarked(visit func(m string)) {
	s.drains.Each(func(m, _ string) bool {
		visit(m)
		return true
	})
	if s.members != nil {
		s.members.EachMarked(s.unlessDrained(visit))
	}
}

// eachFailed visits the absent members that have no drain.
func (s status) eachFailed(visit func(m string)) {
	visit = s.unlessDrained(visit)
	s.absences.Each(func(m, _ string) bool {
		visit(m)
		return true
	})
}

func (s status) unlessDrained(visit func(m string)) func(m string) {
	return func(m string) {
		if _, drained := s.drains.Get(m); !drained {
			visit(m)
		}
	}
}

// eachAbsent visits the members that are only remembered.
func (s status) eachAbsent(visit func(m string)) {
	s.drains.Each(func(m, _ string) bool {
		if _, present := weightIn(s.members, m); !present {
			visit(m)
		}
		return true
	})
	s.eachFailed(visit)
}

// counts takes time for the members that are not up, and for the others only if one is marked down.
func (s status) counts(tx *store.Tx, pool string) (t Totals) {
	t.Pools = 1
	if s.members != nil {
		sorted, _ := tx.ZSet(pool) // nil for a set
		t.members[stateDrained] = sorted.SeekScore(0, true)
		t.members[stateUp] = s.members.Len() - t.members[stateDrained]
		t.Tickets = s.members.Tickets()
	}
	count := func(name string) {
		m := s.find(name)
		state, _ := s.stateOf(m)
		if m.present {
			t.members[stateByWeight(m.weight)]--
		}
		t.members[state]++
		defer tx.Account().SetCounting(tx.Account().SetCounting(false)) // below feature version 8 it costs no steps
		health, _ := s.healthOf(m)
		t.health[health]++
	}
	s.eachMarked(count)
	s.eachFailed(count)
	return t
}
