package store

import (
	"cmp"
	"slices"
	"strconv"

	"coordd/store/internal/dict"
	"coordd/store/internal/seq"
	"coordd/store/internal/trie"
)

// At feature version 3, a pool that is renamed or copied to another group can bring tickets that
// the group's counter has not reached. Later tickets then repeat and are out of order. A search can
// miss them, so they can also outlive their members.
//
// Later picks and tokens depend on that damage. For a replayed log to agree with the replies and
// snapshots of release 0.3.0, it is kept, and snapshots load it as it is. Tickets are sorted when one
// that is due cannot be found, where 0.3.0 panicked or hung. The raise to version 4 repairs the rest.

// sortedTickets returns the tickets by ID, then by deadline.
func (n *notes) sortedTickets() []Ticket {
	all := slices.Concat(slices.Collect(seq.Chunks(&n.tickets))...)
	slices.SortStableFunc(all, func(a, b Ticket) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Deadline, b.Deadline))
	})
	return all
}

func (n *notes) sortTickets() {
	all := n.sortedTickets()
	n.tickets = seq.Seq[Ticket]{}
	for _, t := range all {
		seq.Insert(&n.tickets, seq.End(&n.tickets), t)
	}
}

// repairTickets repairs all pools, and raises the counter above their tickets.
func (s *Store) repairTickets() {
	for db := range Databases {
		var damaged []string
		trie.Ascend(&s.dbs[db].keys, 0, func(_ uint64, e *entry) bool {
			if e.obj != nil && e.obj.notes != nil && isPool(e.kind()) {
				highest, intact := e.obj.surveyTickets()
				s.SkipTokens(highest)
				if !intact {
					damaged = append(damaged, e.Name())
				}
			}
			return true
		})
		for _, key := range damaged {
			s.txs[db].repairPool(key)
		}
	}
}

// surveyTickets returns a pool's highest ticket, and whether it needs no repair.
func (o *object) surveyTickets() (highest uint64, intact bool) {
	n, out := o.notes, map[string]int64{}
	intact = true
	seq.Each(&n.tickets, 0, seq.Len(&n.tickets), func(t Ticket) bool {
		intact, highest = intact && t.ID > highest, max(highest, t.ID)
		out[t.Member]++
		return true
	})
	dict.Each(&n.standings, func(m string, s Standing) bool {
		intact = intact && s != Standing{} && s.Out == out[m] && o.inPool(m)
		delete(out, m)
		return intact
	})
	return highest, intact && len(out) == 0
}

func (o *object) inPool(m string) bool {
	if z, ok := o.self.(*ZSet); ok {
		_, found := z.Score(m)
		return found
	}
	return o.self.(*Set).Has(m)
}

// repairPool drops the tickets of removed members. Of those with one ID, it keeps the last to expire.
func (tx *Tx) repairPool(key string) {
	pos := tx.position(key)
	o := tx.own(pos, trie.Get(&tx.db.keys, pos, key))
	n := o.notes
	all := n.sortedTickets()
	n.clearTickets()
	for _, t := range all {
		if o.inPool(t.Member) {
			n.giveBack(t.ID)
			n.give(t)
		}
	}
	for _, t := range all {
		if _, kept := n.find(t.ID); !kept {
			tx.Attachments().Set(Attachment{AttachedTicket, tx.db.number, key, strconv.FormatUint(t.ID, 10)}, "")
		}
	}
	o.derived.Store(nil)
	o.tidy(tx.db, pos)
	tx.Done()
	tx.s.deadlinesChanged()
}

// clearTickets drops all tickets without relying on their order or counts.
func (n *notes) clearTickets() {
	seq.Each(&n.tickets, 0, seq.Len(&n.tickets), func(t Ticket) bool {
		n.cancel(ticketLapse(t))
		return true
	})
	n.tickets, n.holders, n.unordered = seq.Seq[Ticket]{}, seq.Seq[holder]{}, false
	n.ticketNameBytes = 0
	standings := dict.Clone(&n.standings)
	dict.Each(&standings, func(m string, s Standing) bool {
		s.Out = 0
		n.keep(m, s)
		return true
	})
}
