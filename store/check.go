package store

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"coordd/internal/hiddenkey"
	"coordd/store/internal/deadline"
	"coordd/store/internal/dict"
	"coordd/store/internal/packed"
	"coordd/store/internal/seq"
	"coordd/store/internal/trie"
)

// CheckInvariants compares the store's indexes with its data, and its counters with the numbers that
// they have issued. It visits everything, and is meant for tests. Call it between entries.
func (tx *Tx) CheckInvariants() (err error) {
	s := tx.s
	// Holds suspend deadlines, and moves update the indexes in steps.
	settled := !tx.Holds().Any() && s.slots.released == nil && s.slots.staged == nil
	for i := range s.dbs {
		trie.Ascend(&s.dbs[i].keys, 0, func(pos uint64, e *entry) bool {
			if broken := s.checkEntry(&s.dbs[i], pos, e); broken != nil {
				err = fmt.Errorf("database %d, key %q: %w", i, e.Name(), broken)
			}
			return err == nil
		})
		if settled {
			err = cmp.Or(err, s.dbs[i].checkDeadlines())
		}
	}
	if err != nil || !settled {
		return err
	}
	if first := s.earliest().first; first.db != nil && (s.nextExpiry == 0 || s.nextExpiry > first.ms) {
		return fmt.Errorf("the next expiry is set for %d, but is due at %d", s.nextExpiry, first.ms)
	}
	return s.checkAttachments()
}

func invariant(holds bool, otherwise string) error {
	if holds {
		return nil
	}
	return errors.New(otherwise)
}

func (s *Store) checkEntry(db *database, pos uint64, e *entry) error {
	err := cmp.Or(
		invariant(pos == s.positionIn(db.number, e.Name()), "wrong position"),
		invariant(e.version <= s.head.changes, "version above the counter"),
	)
	if err != nil || e.kind() == StringType {
		return err
	}
	o := e.collection()
	if last := lastTokenIn(o, db.isReserved() && strings.HasPrefix(e.Name(), hiddenkey.ItemsPrefix)); last > s.head.tokens {
		return fmt.Errorf("token %d is above the counter, %d", last, s.head.tokens)
	}
	if o.notes != nil && !e.compact() {
		err = o.notes.check()
	}
	return cmp.Or(err, invariant(!o.open, "left open"), invariant(o.self.Len() > 0 || e.kind() == StreamType, "empty"), checkCollection(o.self))
}

// lastTokenIn returns the largest result of NextToken that a collection has.
func lastTokenIn(o *object, reservations bool) (last uint64) {
	if o.notes != nil && seq.Len(&o.notes.tickets) > 0 {
		last = seq.At(&o.notes.tickets, seq.Len(&o.notes.tickets)-1).ID
	}
	if l, ok := o.self.(*Lock); ok {
		l.Each(func(h Holder) bool {
			last = max(last, h.Token)
			return true
		})
	}
	if reservations {
		o.self.(*Hash).Each(func(ticket, _ string) bool {
			id, _ := strconv.ParseUint(ticket, 10, 64)
			last = max(last, id)
			return true
		})
	}
	return last
}

func checkCollection(c collection) error {
	ok := true
	switch c := c.(type) {
	case *List:
		size := packed.ListpackHeader
		for i := range c.Len() {
			size += packed.ListpackLen(c.At(i))
		}
		ok = size == c.listpackBytes
	case *Hash:
		text := 0
		c.Each(func(name, value string) bool {
			text += fieldTextBytes(name, value)
			return true
		})
		ok = text == c.textBytes
	case *ZSet:
		ok = !c.large || dict.Len(&c.scores) == c.Len()
		for i := range c.Len() {
			r := seq.At(&c.ranks, i)
			score, found := c.Score(r.m)
			ok = ok && found && score == r.score && (i == 0 || seq.At(&c.ranks, i-1).before(r))
		}
	case *Stream:
		entries, text := 0, 0
		for _, n := range c.nodes {
			entries += n.Entries.Len()
			text += nodeTextBytes(n)
		}
		ok = entries == c.n && text == c.textBytes
		for i := range seq.Len(&c.groups) {
			ok = ok && seq.At(&c.groups, i).Consistent()
		}
	}
	return invariant(ok, "its size or an index disagrees with its elements")
}

// check rebuilds the indexes and counts of the notes, and compares them.
func (n *notes) check() (err error) {
	var want notes
	dict.Each(&n.deadlines, func(m string, e Expiry) bool {
		want.setDeadline(m, e)
		return true
	})
	for i := range seq.Len(&n.tickets) {
		t := seq.At(&n.tickets, i)
		if i > 0 && t.ID <= seq.At(&n.tickets, i-1).ID {
			return errors.New("tickets do not rise")
		}
		want.give(t)
	}
	dict.Each(&n.standings, func(m string, s Standing) bool {
		want.setMark(m, s.Mark)
		rebuilt, _ := dict.Get(&want.standings, m)
		err = invariant(rebuilt.Out == s.Out, "wrong count of a member's tickets")
		return err == nil
	})
	dict.Each(&n.causes, func(m string, cause MarkCause) bool {
		want.setCause(m, cause)
		s, _ := dict.Get(&n.standings, m)
		err = cmp.Or(err, invariant(s.Mark != 0, "cause without a mark"))
		return err == nil
	})
	for c := range allClocks {
		err = cmp.Or(err, invariant(n.indexed[c] == want.firstOn(c).ms, "not indexed by its first deadline"))
	}
	return cmp.Or(err, invariant(n.marked == want.marked, "wrong count of marks"),
		invariant(n.ticketNameBytes == want.ticketNameBytes, "wrong size of tickets"), invariant(n.reasonBytes == want.reasonBytes, "wrong size of reasons"),
		invariant(equalSeqs(&n.lapses, &want.lapses), "wrong index of deadlines"), invariant(equalSeqs(&n.holders, &want.holders), "wrong index of tickets"))
}

func equalSeqs[T comparable](a, b *seq.Seq[T]) bool {
	equal := seq.Len(a) == seq.Len(b)
	for i := 0; equal && i < seq.Len(a); i++ {
		equal = seq.At(a, i) == seq.At(b, i)
	}
	return equal
}

func (d *database) checkDeadlines() error {
	want, ok := database{keys: d.keys}, true
	want.buildIndexes()
	for c := range allClocks {
		ok = ok && equalIndexes(&d.lapses[c], &want.lapses[c]) && (c >= numClocks || equalIndexes(&d.due[c], &want.due[c]))
	}
	if !ok {
		return fmt.Errorf("database %d: the index of deadlines disagrees with the keys", d.number)
	}
	return nil
}

func equalIndexes(a, b *deadline.Index) bool {
	return a.Len() == b.Len() && (a.Len() == 0 || maps.Equal(a.Counts(), b.Counts()))
}

func (s *Store) checkAttachments() error {
	recorded, indexed := map[leased]bool{}, map[leased]bool{}
	for db := range Databases {
		eachAttachment(db, &s.dbs[reserved+db].keys, func(id string, a Attachment) { recorded[leased{id, a}] = true })
	}
	trie.Ascend(&s.dbs[Leases].keys, 0, func(_ uint64, e *entry) bool {
		if id, ok := strings.CutPrefix(e.Name(), indexPrefix); ok {
			e.eachMember(func(text string) bool {
				if a := parseAttachment(text); a.Kind != AttachedWaiter {
					indexed[leased{id, a}] = true
				}
				return true
			})
		}
		return true
	})
	if !maps.Equal(recorded, indexed) {
		return fmt.Errorf("the attachments are %v, but their index has %v", recorded, indexed)
	}
	for l := range recorded {
		db := l.DB
		if l.Kind == AttachedReserved {
			db += reserved
		}
		if trie.Get(&s.dbs[db].keys, s.positionIn(db, l.Key), l.Key) == nil {
			return fmt.Errorf("the attachment %v has no key", l)
		}
	}
	return nil
}
