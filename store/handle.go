package store

import (
	"coordd/internal/budget"
	"coordd/store/internal/dict"
	"coordd/store/internal/seq"
)

// A stored collection is shared by views and snapshots, so it cannot point to a request's Account.
// A request under limits reads through a handle instead: a shallow copy that does. A handle has no
// derived value, and is valid until the collection is written.
type readable interface {
	handle(a *budget.Account) *object
}

// forReading returns a collection in the form in which tx may read it.
func (tx *Tx) forReading(o *object) *object {
	if a := tx.account(); o != nil && !o.open && (a.Counting() || tx.View().Detached()) {
		if c, ok := o.self.(readable); ok {
			return c.handle(a)
		}
	}
	return o
}

func (o *object) asHandle(self collection, of *object, a *budget.Account) *object {
	o.self, o.packed, o.notes, o.account = self, of.packed, of.notes, a
	return o
}

func (l *List) handle(a *budget.Account) *object {
	c := &List{items: l.items.ReadOnly(), listpackBytes: l.listpackBytes, quick: l.quick}
	return c.asHandle(c, &l.object, a)
}

func (s *Set) handle(a *budget.Account) *object {
	c := &Set{form: s.form, ints: s.ints, list: s.list, table: dict.ReadOnly(&s.table)}
	return c.asHandle(c, &s.object, a)
}

func (h *Hash) handle(a *budget.Account) *object {
	c := &Hash{large: h.large, list: h.list, packedTTLs: h.packedTTLs, table: dict.ReadOnly(&h.table), textBytes: h.textBytes}
	return c.asHandle(c, &h.object, a)
}

func (z *ZSet) handle(a *budget.Account) *object {
	c := &ZSet{ranks: seq.ReadOnly(&z.ranks), large: z.large, scores: dict.ReadOnly(&z.scores)}
	return c.asHandle(c, &z.object, a)
}

func (l *Lock) handle(a *budget.Account) *object {
	c := &Lock{mode: l.mode, holders: dict.ReadOnly(&l.holders)}
	return c.asHandle(c, &l.object, a)
}

func (s *Stream) handle(a *budget.Account) *object {
	c := &Stream{nodes: s.nodes, n: s.n, last: s.last, deleted: s.deleted, added: s.added, groups: seq.ReadOnly(&s.groups), window: s.window}
	return c.asHandle(c, &s.object, a)
}
