package store

import (
	"strings"
	"sync"

	"coordd/internal/features"
	"coordd/internal/slots"
	"coordd/store/internal/trie"
)

// Copies exchanges the keys of a database with a Scratch; see scratch.go.
type Copies struct{ tx *Tx }

// Copies returns the access to copies of the keys in the database of tx.
func (tx *Tx) Copies() Copies { return Copies{tx} }

// Export returns a copy of a key with its reservations and attachments, or false if that has
// more than limit bytes. All replicas return the same.
func (c Copies) Export(key string, limit int) (data string, ok bool) {
	return c.exportParts(key, true, limit)
}

// ExportHidden is Export without the value itself; see Loan.
func (c Copies) ExportHidden(key string, limit int) (data string, ok bool) {
	return c.exportParts(key, false, limit)
}

func (c Copies) exportParts(key string, withValue bool, limit int) (data string, ok bool) {
	tx := c.tx
	const mostOverhead = 16 // the ratio of memory to encoding; a huge key is refused without a visit
	offsets := &tx.s.head.offsets
	w := newKeyWriter(clockShift{offsets[WallClock] - offsets[LeaseClock], offsets[WallClock]}, limit)
	for i, part := range tx.allPartsOf(key) {
		if part.db == tx.db && !withValue {
			continue
		}
		if part.Memory(part.key, 8) > mostOverhead*int64(limit) {
			return "", false
		}
		if e := part.find(part.key); e != nil {
			w.write(i, part, nil, e)
		}
	}
	return w.finish(tx.wantedEffects(key), keyEffects{})
}

// Patch applies a result of Scratch.Patch to the key that was exported, which must not have
// changed since. Watches and WATCH see it as a write. A view takes only the use of the key from it.
func (c Copies) Patch(key, patch string) error {
	tx := c.tx
	before := tx.s.head.changes
	_, effects, err := c.load(key, patch, true)
	if effects.bits&withUse != 0 {
		tx.replayUse(key, effects.use)
	} else if tx.turn.writes && tx.FeatureVersion() < features.V5 {
		tx.NoteWrite(key, before)
	}
	return err
}

// DrawTokens makes all further tokens larger than last, which a Scratch has drawn for this store.
func (c Copies) DrawTokens(last uint64) { c.tx.mustWrite(); c.tx.s.SkipTokens(last) }

// loadAreas has the empty databases in which load edits. They are much larger than most keys.
var loadAreas = sync.Pool{New: func() any { return newSlotData(slots.All()) }}

func recycleLoadArea(d *slotData) {
	for i := range d.dbs {
		d.dbs[i] = newDatabase(i)
	}
	loadAreas.Put(d)
}

// load applies a copy or a patch. It edits copies of the parts, and replaces them if that succeeds.
func (c Copies) load(key, data string, isPatch bool) (head keyHead, effects keyEffects, err error) {
	tx := c.tx
	r := strings.NewReader(data)
	l := loader{decoder: newDecoder(r), s: tx.s}
	shift := clockShift{l.Int(), l.Int()}
	selected := l.Uint()
	if head = (keyHead{shift, selected & (withUse | withChanges)}); isPatch {
		effects = l.keyEffects(head.wanted, DBKey{tx.db.number, key})
	}
	if !tx.turn.writes {
		return head, effects, l.Err
	}
	tx.Done()
	if selected == head.wanted {
		return head, effects, l.Err
	}
	l.data = loadAreas.Get().(*slotData)
	defer recycleLoadArea(l.data)
	l.data.shift[LeaseClock], l.data.shift[LogClock] = shift.lease, shift.log
	parts := tx.allPartsOf(key)
	for i, part := range parts {
		if selected&(1<<i) == 0 {
			continue
		}
		if pos, e := part.live(part.key); e != nil {
			l.data.dbs[part.db.number].insert(pos, e.asPaged(tx.s.epoch).copyAs(part.key, tx.s.epoch))
		}
	}
	tx.Done()
	changes := tx.s.head.changes
	for r.Len() > 0 && l.Err == nil {
		l.chunk()
	}
	if isPatch {
		tx.s.head.changes = changes // this store gives versions of its own
	}
	if l.Err != nil {
		return head, effects, l.Err
	}
	for i, part := range parts {
		if selected&(1<<i) == 0 {
			continue
		}
		loaded := trie.Get(&l.data.dbs[part.db.number].keys, part.position(part.key), part.key)
		if loaded != nil && selected&((partKept|partWritten)<<i) != 0 {
			if loaded.version = part.Version(part.key); selected&(partWritten<<i) != 0 {
				loaded.version++
			}
		}
		if _, old := part.live(part.key); isPatch && effects.bits&withChanges == 0 && isWritten(old, loaded) && part.watched(part.key) {
			part.recordDifference(old, loaded)
		}
		part.install(loaded, isPatch)
	}
	for i := 0; i < len(effects.changes) && tx.watched(key); i++ {
		tx.turn.record(effects.changes[i])
	}
	return head, effects, nil
}

// recordDifference records the changes that turn old into e. Either may be nil.
func (tx *Tx) recordDifference(old, e *entry) {
	if old != nil && (e == nil || e.kind() != old.kind()) {
		tx.recordRemoval(old, false)
		old = nil
	}
	if e == nil {
		return
	}
	each := func(of *entry, f func(Change)) {
		const page = 1024
		for cursor := tx.describe(of, 0, page, f); cursor != 0; {
			cursor = tx.describe(of, cursor, page, f)
		}
	}
	unseen := map[string]Change{}
	if old != nil {
		each(old, func(c Change) { unseen[c.Member] = c })
	}
	each(e, func(c Change) {
		if c != unseen[c.Member] || c.Kind == Modified || !c.HasMember && tx.FeatureVersion() >= features.V5 {
			tx.turn.record(c)
		}
		delete(unseen, c.Member)
	})
	if len(unseen) > 0 {
		each(old, func(c Change) {
			if _, gone := unseen[c.Member]; gone {
				tx.turn.record(Change{Kind: Removed, Type: c.Type, HasMember: true, DB: c.DB, Key: c.Key, Member: c.Member})
			}
		})
	}
}
