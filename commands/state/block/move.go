package block

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/slots"
	"coordd/ring"
	"coordd/store"
)

// outboxKey, in store.Waiting, holds the records of released slots until they are purged.
// Nothing else reads it, so they cannot be served or dropped in two groups.
const outboxKey = "x"

func (h *Handlers) slotState() core.SlotState {
	return core.SlotState{Name: "blocking", Release: h.releaseSlots, Export: exportOutbox, Import: h.importSlots, Purge: purgeOutbox}
}

func exportOutbox(view *store.Tx, _ *slots.Set) []string {
	if text, ok, _ := view.On(store.Waiting).Get(outboxKey); ok {
		return parseRecord(text)
	}
	return nil
}

func purgeOutbox(tx *store.Tx, _ *slots.Set, _ uint64) (next uint64) {
	tx.On(store.Waiting).Delete(outboxKey)
	return 0
}

// record is everything that a group knows about one client.
type record struct {
	id     ID
	place  string  // does not move
	slot   uint16  // see HomeSlot
	waiter *waiter // nil once it has been served
	escrow *escrow // may be nil
	wire   string  // the reply, in escrow or delivered
	undoDB int
	undo   string // may be ""
}

// encode is part of the snapshot and log formats.
func (r *record) encode() string {
	var waiting, escrowed string
	if r.waiter != nil {
		waiting = r.waiter.encode()
	}
	if r.escrow != nil {
		escrowed = r.escrow.encode()
	}
	return encodeRecord(append(r.id.fields(), decimal(uint64(r.slot)), waiting, escrowed, r.wire, strconv.Itoa(r.undoDB), r.undo))
}

func parseMovedRecord(text string) *record {
	fields := parseRecord(text)
	f := fields[idFields:]
	r := &record{id: parseID(fields), slot: uint16(parseDecimal(f[0])), wire: f[3], undoDB: int(parseDecimal(f[4])), undo: f[5]}
	if f[1] != "" {
		r.waiter = parseWaiter("", f[1])
	}
	if f[2] != "" {
		r.escrow = parseEscrow("", f[2])
	}
	return r
}

// records returns all records in queue order, without escrow and undo. It leaves out
// replies from feature version 1, whose slots are unknown.
func (s *serving) records() (all []*record) {
	hidden := s.places.tx
	var origins []string
	hidden.Each(func(key string, _ store.Type) bool {
		if origin, ok := strings.CutPrefix(key, originPrefix); ok {
			origins = append(origins, origin)
		}
		return true
	})
	for _, origin := range origins {
		for _, c := range s.clientsOf(origin, math.MaxUint64) {
			r := &record{id: c.id, place: c.place}
			if r.waiter = s.waiting(r.place); r.waiter != nil {
				r.slot = HomeSlot(s.table, r.waiter.args)
			} else if kept, _, _ := hidden.Get(replyPrefix + r.place); hasSlot(kept) {
				r.slot, r.wire = uint16(decodeUint(kept)), kept[8:]
			} else {
				continue
			}
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b *record) int { return strings.Compare(a.place, b.place) })
	return all
}

// releaseSlots moves the records of slots to the outbox. The group still serves them.
func (h *Handlers) releaseSlots(tx *store.Tx, moving *slots.Set) {
	s := newServing(h.table(), tx)
	all := s.records()
	if s.displaceSeparated(all, moving) {
		all = s.records()
	}
	var outbox []string
	for _, r := range all {
		r.escrow = s.escrows.get(r.place)
		if r.waiter == nil || r.escrow != nil {
			s.loadUndo(r, moving)
		}
		if !moving.Has(r.slot) {
			continue
		}
		if r.escrow != nil {
			r.wire = s.escrows.remove(r.escrow)
		} else if r.waiter != nil {
			s.leave(r.waiter)
		}
		s.places.tx.Delete(undoPrefix + r.place) // so that its permits stay, and move with their keys
		s.drop(r.id, r.place)
		outbox = append(outbox, r.encode())
	}
	s.run()
	if outbox != nil {
		s.places.tx.Set(outboxKey, encodeRecord(outbox))
	}
}

// displaceSeparated reverts the escrows of the waiters that have keys on both sides of a
// move, and takes them out of their queues. It reports whether there were any.
func (s *serving) displaceSeparated(all []*record, moving *slots.Set) bool {
	var places []string
	for _, r := range all {
		if r.waiter == nil {
			continue
		}
		for slot := range KeySlots(s.table, r.waiter.args) {
			if moving.Has(slot) != moving.Has(r.slot) {
				places = append(places, r.place)
				break
			}
		}
	}
	s.revoke(places)
	for _, place := range places {
		if w := s.waiting(place); w != nil {
			s.serve(w, commands.WrongGroup())
		}
	}
	s.run()
	return places != nil
}

// loadUndo adds its undo to a record. If the move separates the two, it drops the undo,
// which makes a delivery final.
func (s *serving) loadUndo(r *record, moving *slots.Set) {
	tx, u := findUndo(s.root, r.place)
	if u == nil {
		return
	}
	separated := func(key string) bool { return moving.Has(ring.SlotOf(key)) != moving.Has(r.slot) }
	if slices.ContainsFunc(u.keys, separated) {
		dropUndo(s.root, r.place)
		return
	}
	u.convertExpiries(s.root.WallTime) // the other clocks differ between groups
	r.undo = u.encode()
	if tx != nil {
		r.undoDB = tx.DB()
	}
}

// importSlots adds the records of an outbox. Places and escrow sequences are unique only
// within a group, so they are assigned again in the same order. A LOCK that completes a
// cycle with this group's waiters gets the deadlock error.
func (h *Handlers) importSlots(tx *store.Tx, _ *slots.Set, outbox []string) {
	s := newServing(h.table(), tx)
	var escrowed []*record
	for _, text := range outbox {
		r := parseMovedRecord(text)
		s.importRecord(r)
		if r.escrow != nil {
			escrowed = append(escrowed, r)
		}
	}
	slices.SortFunc(escrowed, func(a, b *record) int { return strings.Compare(a.escrow.sequence, b.escrow.sequence) })
	for _, r := range escrowed {
		e := r.escrow
		e.place = r.place
		e.sequence = encodeUint(tx.NextToken())
		e.index = tx.Index()
		s.escrows.add(e, r.wire)
	}
	s.run()
}

func (s *serving) importRecord(r *record) {
	w := r.waiter
	if w != nil {
		w.claimed = 0 // an index in another log
		s.schedule(QueuesOf(s.table, w.db, w.args)...)
		if r.escrow == nil {
			s.reenter(w)
			return
		}
	}
	r.place = s.nextPlace()
	if w != nil {
		w.place = r.place
		s.add(w)
	} else {
		s.index(r.id, r.place)
		s.keep(r.place, r.slot, r.wire)
	}
	if r.undo != "" {
		u := parseUndo(r.undo)
		u.convertExpiries(func(e store.Expiry) int64 { return max(1, e.At-(s.root.WallTime(e)-e.At)) })
		putUndo(s.root.On(r.undoDB), r.place, u)
	}
}
