package store

import (
	"strings"

	"coordd/internal/hiddenkey"
	"coordd/store/internal/deadline"
	"coordd/store/internal/trie"
)

// Only a log entry can expire something, so a view may meet a deadline that has passed but not taken effect.
// It then notes that it is overdue, and its caller repeats the read when the log has caught up.
//
// A read depends on the deadlines of the keys that it looks up, of their members, of the leases that they are
// attached to, and of the hidden items of queues. It does not depend on a blocked command that a deadline
// will wake, since that is a concurrent write. Nor does it wait for a backlog of leases or scheduled members.

// dependOnTime makes a view overdue if any deadline has passed since the last entry, or the stop of expiry.
func (tx *Tx) dependOnTime() {
	if c := &tx.turn.check; c.anyDue && c.until > tx.Clocks().ExpiryTime() {
		c.met = true
	}
}

// dependOnAll makes a view overdue if any deadline has passed.
func (tx *Tx) dependOnAll() {
	if c := &tx.turn.check; c.anyDue {
		c.met = true
	}
}

// checkKey notes the deadlines that the lookup of a key depends on. e is nil if it is absent.
func (tx *Tx) checkKey(key string, e *entry) {
	c := &tx.turn.check
	if c.met || !tx.changes(key, e) {
		return
	}
	if tx.s.isHeld(tx.db, key) { // its expiry is suspended, so an entry only makes it unreadable
		tx.dependOnTime()
	} else {
		c.met = true
	}
}

// changes reports whether a deadline that has passed changes what the view shows of a key.
func (tx *Tx) changes(key string, e *entry) bool {
	if tx.expires(e) {
		return true
	}
	return tx.turn.check.urgent && tx.changesIndirectly(key, e)
}

// checkScan notes the deadlines that can add keys to the database, or remove some that have none themselves.
func (tx *Tx) checkScan() {
	if !tx.turn.check.urgent {
		return
	}
	switch {
	case tx.db.number < Databases && tx.anyPassed(tx.Reserved().db.lapses[:]):
		tx.dependOnAll() // a queue may become a key again
	case tx.db.isOfClients(), tx.db.number == Leases && tx.leasesEnd():
		tx.dependOnTime()
	}
}

// checkAllKeys notes the deadlines that a walk over the whole database would meet.
func (tx *Tx) checkAllKeys() {
	if !tx.turn.check.anyDue || !tx.db.isOfClients() {
		return
	}
	if tx.anyPassed(tx.db.due[:]) || tx.anyPassed(tx.db.lapses[:]) {
		tx.dependOnTime()
	}
}

// anyPassed takes an index for each clock, and reports whether one has a deadline within the check.
func (tx *Tx) anyPassed(indexes []deadline.Index) bool {
	for c := range numClocks {
		if index := &indexes[c]; index.Len() > 0 && tx.passed(Expiry{c, index.First().At}) {
			return true
		}
	}
	return false
}

// checkAttachment notes the deadlines of an attachment's key.
func (tx *Tx) checkAttachment(a Attachment) {
	if tx.turn.check.anyDue && tx.hasPassedDeadline(tx.On(a.database()).stored(a.Key)) {
		tx.turn.check.met = true
	}
}

// isOfClients reports whether this is a client's database, or the Reserved one beside it.
func (d *database) isOfClients() bool { return d.number < Databases || d.isReserved() }

// passed reports whether a deadline is within the check.
func (tx *Tx) passed(e Expiry) bool {
	return e.At != 0 && tx.s.head.due(e) <= tx.turn.check.until
}

// expires reports whether a deadline of e or of something in it has passed, and the view cannot show the result.
func (tx *Tx) expires(e *entry) bool {
	if !tx.db.isOfClients() || !tx.hasPassedDeadline(e) {
		return false
	}
	// A key that the log has passed is hidden. But a queue's items return, and a lock may be handed over.
	mayHaveWaiters := e.kind() == LockType && tx.On(Waiting).Len() > 0
	return !tx.due(e) || tx.db.isReserved() || mayHaveWaiters
}

func (tx *Tx) hasPassedDeadline(e *entry) bool {
	return e != nil && (tx.passed(e.expiry()) || tx.passed(e.firstCompactDeadline()) || tx.membersExpire(e))
}

func (tx *Tx) membersExpire(e *entry) bool {
	if e.obj == nil || e.obj.notes == nil {
		return false
	}
	h := &tx.s.head
	first := e.obj.notes.firstBelow(h, allClocks).expiry()
	awaitsTurn := first.Clock >= numClocks && h.reached(first)
	return tx.passed(first) && !awaitsTurn
}

// changesIndirectly reports whether a deadline that is stored elsewhere changes a key.
func (tx *Tx) changesIndirectly(key string, e *entry) bool {
	switch {
	case tx.db.number == Leases:
		return tx.leasesEnd() && tx.leaseEnds(e)
	case tx.db.number == Waiting:
		return tx.leasesEnd()
	case tx.losesAttachments(key):
		return true
	case tx.db.number >= Databases:
		return false
	}
	mayBeList := e == nil || e.kind() == ListType || tx.due(e)
	return mayBeList && tx.gainsItems(key)
}

// leasesEnd reports whether the next entry looks for leases to end.
func (tx *Tx) leasesEnd() bool {
	alarm := tx.On(Leases).stored(alarmKey)
	return alarm != nil && tx.membersExpire(alarm)
}

// leaseEnds reports whether a lease may be due. Up to feature version 2 its key has no deadline.
func (tx *Tx) leaseEnds(lease *entry) bool {
	return lease != nil && (lease.deadline == 0 || tx.passed(Expiry{LeaseClock, lease.deadline}))
}

// maxCheckedAttachments is the number in one key beyond which one of their leases is assumed to end.
const maxCheckedAttachments = 64

// losesAttachments reports whether a key, or something in it, may end with a lease.
func (tx *Tx) losesAttachments(key string) (loses bool) {
	record := tx.s.recordOf(tx.db, key)
	if record == nil || !tx.leasesEnd() {
		return false
	}
	checked := 0
	record.eachField(func(_, id string) bool {
		checked++
		loses = checked > maxCheckedAttachments || tx.leaseEnds(tx.On(Leases).stored(id))
		return !loses
	})
	return loses
}

// gainsItems reports whether hidden items are due to be pushed to a list.
func (tx *Tx) gainsItems(list string) bool {
	hidden := tx.Reserved()
	if trie.Len(&hidden.db.keys) == 0 {
		return false
	}
	if hidden.anySourceDue(hiddenkey.ListSources, list) {
		return true
	}
	queue, isDeadLetterList := strings.CutSuffix(list, ":dead")
	if !isDeadLetterList {
		return false
	}
	untagged := strings.TrimSuffix(strings.TrimPrefix(queue, "{"), "}")
	return hidden.anySourceDue(hiddenkey.DeadListSources, queue) || hidden.anySourceDue(hiddenkey.DeadListSources, untagged)
}

// anySourceDue reports whether something expires in the hidden keys of a list that have one of the prefixes.
// tx is the Reserved database.
func (tx *Tx) anySourceDue(prefixes []string, list string) bool {
	for _, prefix := range prefixes {
		key := prefix + list
		if tx.expires(tx.stored(key)) || tx.losesAttachments(key) {
			return true
		}
	}
	return false
}

// stored returns the entry of a key whether or not it is due, or nil.
func (tx *Tx) stored(key string) *entry { return trie.Get(&tx.db.keys, tx.position(key), key) }
