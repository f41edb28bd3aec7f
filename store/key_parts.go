package store

import (
	"strings"

	"coordd/internal/hiddenkey"
	"coordd/store/internal/trie"
	"coordd/store/keyuse"
)

// keyPart is a client's key, or a key of the Reserved database that belongs to it.
type keyPart struct {
	*Tx
	key      string
	isRecord bool // the part is a record of attachments
}

// partsOf returns all that makes up a key. The key itself follows its reservations, because looking
// those up may return items to it.
func (tx *Tx) partsOf(key string) []keyPart {
	hidden := tx.Reserved()
	if trie.Len(&hidden.db.keys) == 0 {
		return []keyPart{{tx, key, false}}
	}
	return tx.allPartsOf(key)
}

// allPartsOf is partsOf with those that cannot exist now. Their positions are in logs; see hiddenkey.Parts.
func (tx *Tx) allPartsOf(key string) []keyPart {
	hidden := tx.Reserved()
	parts := make([]keyPart, 0, len(hiddenkey.Parts))
	for _, layout := range hiddenkey.Parts {
		switch {
		case layout.Prefix == "":
			parts = append(parts, keyPart{tx, key, false})
		case layout.Since <= tx.FeatureVersion():
			parts = append(parts, keyPart{hidden, layout.Prefix + key, layout.IsRecord})
		}
	}
	return parts
}

func isWritten(old, loaded *entry) bool {
	return old == nil || loaded == nil || old.version != loaded.version
}

// install replaces a part by loaded, which may be nil.
func (p keyPart) install(loaded *entry, isPatch bool) {
	pos, old := p.live(p.key)
	written := isPatch && isWritten(old, loaded)
	var stamp keyuse.Stamp
	if old != nil {
		if stamp = old.stamp(); p.isRecord {
			eachInRecord(p.db.number-reserved, old, p.Attachments().unindex)
		}
		p.db.drop(pos, old)
	}
	var version uint64
	if written {
		version = p.nextVersion()
		p.turn.touch(p.db, strings.Clone(p.key), false)
		if old == nil {
			p.s.remade(p.db, pos, version)
		}
	}
	if loaded != nil {
		e := loaded.unindexed(p.s.epoch)
		e.setStamp(stamp)
		if written {
			e.version = version
		}
		p.s.cases.created(p.db, p.key, e.obj)
		p.db.insert(pos, e)
		if p.isRecord {
			eachInRecord(p.db.number-reserved, &e, p.Attachments().index)
		}
	}
	p.turn.timed = true
	p.Done()
}

// unindexed prepares an entry of a database that is discarded for insertion into another.
func (e *entry) unindexed(epoch uint32) entry {
	moved := *e
	if e.compact() {
		moved.text, moved.obj = e.Name(), e.collection()
	}
	if o := moved.obj; o != nil {
		o.epoch = epoch
		o.derived.Store(nil)
		if o.notes != nil { // the loader does not keep it up to date
			o.notes.indexed = [allClocks]int64{}
		}
	}
	return moved
}
