package store

import (
	"strings"

	"coordd/internal/features"
)

// The index of attachments is ordered by lease, so it cannot be cut by slot. From feature version 3
// on, the destination of a move indexes attachments as it loads them, and the source removes them
// as it purges. In between, readers of the index skip those in slots that are not served.

// moving reports whether the index may have attachments in slots that are not served.
func (as Attachments) moving() bool {
	s := as.tx.s
	return (s.slots.staged != nil || s.slots.released != nil) && s.head.feature >= features.V3
}

// filtered reports whether readers must skip some of the index.
func (as Attachments) filtered() bool { return as.tx.turn.partial || as.moving() }

// serves reports whether an attachment is in one of Slots.Served.
func (as Attachments) serves(a Attachment) bool {
	key, inSlot := ownerOf(reserved, a.record())
	return a.Kind == AttachedWaiter || !inSlot || as.tx.Slots().Serves(key)
}

// unserved returns the attachments in a lease's index that readers skip.
func (as Attachments) unserved(id string) (all []Attachment) {
	as.eachIndexed(id, func(a Attachment) bool {
		if !as.serves(a) {
			all = append(all, a)
		}
		return true
	})
	return all
}

// dropIndex deletes the index of a lease that has ended. Staged attachments stay in it, so that
// ScanForeign finds the lease once they are served.
func (as Attachments) dropIndex(id string) {
	var kept []Attachment
	if as.moving() {
		kept = as.unserved(id)
	}
	as.tx.On(Leases).discard(indexPrefix + id)
	for _, a := range kept {
		as.add(id, a)
	}
	if kept != nil {
		as.tx.Done()
	}
}

// unindexUnserved visits the whole index, because a restored backup lacks the staged records.
func (as Attachments) unindexUnserved() {
	var ids []string
	as.tx.On(Leases).Each(func(key string, _ Type) bool {
		if id, ok := strings.CutPrefix(key, indexPrefix); ok {
			ids = append(ids, id)
		}
		return true
	})
	for _, id := range ids {
		for _, a := range as.unserved(id) {
			as.unindex(id, a)
		}
	}
	as.tx.Done()
}

// indexAttachments calls update for each attachment in data.
func (s *Store) indexAttachments(data *slotData, update func(id string, a Attachment)) {
	for i := range Databases {
		eachAttachment(i, &data.dbs[reserved+i].keys, update)
	}
	s.txs[0].Done()
}

// indexes reports whether a key of the loader's database is a record that the index follows.
func (l *loader) indexes(e *entry) bool {
	return l.db.isReserved() && l.data == l.s.slots.staged && l.s.head.feature >= features.V3 && e.obj != nil && isRecord(e.Name())
}

// unindex precedes the removal of all that a key holds.
func (l *loader) unindex(e *entry) {
	if l.indexes(e) {
		eachInRecord(l.db.number-reserved, e, l.s.txs[0].Attachments().unindex)
	}
}

// reindex precedes a change of a field in the open hash. id is "" if the field is removed.
func (l *loader) reindex(h *Hash, field, id string) {
	if !l.indexes(&l.e) || field == "" {
		return
	}
	as, a := l.s.txs[0].Attachments(), attachmentOf(l.db.number-reserved, &l.e, field)
	if old, ok := h.Get(field); ok {
		as.unindex(old, a)
	}
	if id != "" {
		as.add(id, a)
	}
}
