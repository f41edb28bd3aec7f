package queue

import (
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands/internal/core"
	"coordd/commands/internal/handler"
	"coordd/store"
)

// A queue is an ordinary list that producers LPUSH to. RESERVE pops from the right
// and hides the item until ACK, NACK or expiry. Requeued items go to the right end.
// Reservations live in a companion database (store.Tx.Reserved), so they survive DEL
// and RENAME of the list, but not FLUSHDB.
//
// Lists hold plain strings, so the delivery counts of requeued items are stored
// separately, by value. RPOP or LREM leaves a count behind, and an equal item pushed
// later may inherit it. Counts are dropped when the list is deleted or renamed.
// Counts of equal items are used last in, first out.

// Key prefixes in the companion database. They are part of the snapshot format.
const (
	itemsPrefix = store.ItemsPrefix // hash of ticket to item
	triesPrefix = store.TriesPrefix // hash of requeued value to delivery counts, latest first
)

// ListOfItems returns the list whose reservations are under a key of the companion database.
func ListOfItems(key string) string { return strings.TrimPrefix(key, itemsPrefix) }

// item is a stored reservation.
type item struct {
	tries    uint64 // deliveries, including this one
	maxTries uint64 // 0: no limit
	delayed  bool   // not held by a worker; requeued after the NACK delay
	// From feature version 3 on, and only with maxTries: an item that has timed out may have killed
	// its worker, so it is delivered alone. A timeout in a batch proves nothing against any one item.
	batched, suspect bool
	worker           string
	value            string
}

func (i item) encode() string {
	b := binary.AppendUvarint(nil, i.tries)
	b = binary.AppendUvarint(b, i.maxTries)
	state := byte('r')
	switch {
	case i.delayed:
		state = 'd'
	case i.batched:
		state = 'b'
	case i.suspect:
		state = 's'
	}
	b = append(b, state)
	b = binary.AppendUvarint(b, uint64(len(i.worker)))
	b = append(b, i.worker...)
	return string(b) + i.value
}

// parseItem is the inverse of encode.
func parseItem(text string) (i item) {
	var n uint64
	i.tries, text = handler.MustCutUvarint(text)
	i.maxTries, text = handler.MustCutUvarint(text)
	i.delayed, i.batched, i.suspect, text = text[0] == 'd', text[0] == 'b', text[0] == 's', text[1:]
	n, text = handler.MustCutUvarint(text)
	i.worker, i.value = text[:n], text[n:]
	return i
}

// OnExpiry requeues an item whose reservation or delay has expired, or reviews an
// expired entry of the queue registry.
func OnExpiry(hidden *store.Tx, key, field, text string) {
	if key == registryKey {
		registrationExpired(hidden.Visible(), field)
		return
	}
	list, ours := strings.CutPrefix(key, itemsPrefix)
	if !ours {
		return
	}
	i := parseItem(text)
	event := "lapse"
	if i.delayed {
		event = "delayed"
	} else if i.suspect = isolates(hidden, i.maxTries); i.batched {
		i.tries, i.batched = min(i.tries, i.maxTries-1), false
	}
	requeue(hidden.Visible(), list, field, i, event)
}

// isolates reports whether items that time out are delivered alone afterwards.
func isolates(tx *store.Tx, maxTries uint64) bool {
	return maxTries != 0 && tx.FeatureVersion() >= store.FeatureV3
}

// requeue returns an unacknowledged item to the right end of its list. An item with
// MAXTRIES goes to the dead-letter list if its tries are used up or the list's key
// has another type. If no list can take the item, or that is held, it stays hidden and requeue is
// retried later.
func requeue(tx *store.Tx, list, ticket string, i item, event string) {
	dead := i.maxTries != 0 && i.tries >= i.maxTries && !i.delayed
	if !dead {
		if l, err := tx.MakeList(list); err == nil {
			l.PushBack(i.value)
			saveTries(tx, list, i, l)
			core.Notify(tx, core.ListEvents, event, list)
			return
		}
	}
	again := int64(60_000) // ms
	if i.maxTries != 0 {
		if name, _ := core.DeadLetterKey(list); !tx.Use(name) {
			again = 10
		} else if l, err := tx.MakeList(name); err == nil {
			l.PushFront(i.value)
			core.Notify(tx, core.ListEvents, "dead", list)
			return
		}
	}
	items, _ := tx.Reserved().MakeHash(itemsPrefix + list)
	putItem(tx, items, ticket, i)
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, again))
}

// maxEqualItems limits the delivery counts kept per value; the latest are kept.
const maxEqualItems = 64

// suspectBit is item.suspect in a stored delivery count.
const suspectBit = 1 << 62

// saveTries records the delivery count of a requeued item.
func saveTries(tx *store.Tx, list string, i item, l *store.List) {
	if i.suspect {
		i.tries |= suspectBit
	}
	if i.tries == 0 {
		return
	}
	known, _ := tx.Reserved().MakeHash(triesPrefix + list)
	before, _ := known.Get(i.value)
	known.Put(i.value, firstUvarints(string(binary.AppendUvarint(nil, i.tries))+before, maxEqualItems))
	const slack = 64 // avoids scanning short lists every time
	if known.Len() > 2*l.Len()+slack {
		pruneTries(known, l)
	}
}

// pruneTries drops the counts of items that have left the list. The full scan is
// amortized over as many requeues.
func pruneTries(known *store.Hash, l *store.List) {
	there := make(map[string]int, l.Len())
	for at := range l.Len() {
		there[l.At(at)]++
	}
	var values []string // in deterministic order
	known.Each(func(value, _ string) bool {
		values = append(values, value)
		return true
	})
	for _, value := range values {
		tries, _ := known.Get(value)
		putTries(known, value, firstUvarints(tries, there[value]))
	}
}

// firstUvarints truncates a sequence of uvarints to at most n.
func firstUvarints(text string, n int) string {
	rest := text
	for ; n > 0 && rest != ""; n-- {
		_, rest = handler.MustCutUvarint(rest)
	}
	return text[:len(text)-len(rest)]
}

// triesOf returns the delivery count of an item in the list, and the counts of its equals.
func triesOf(tx *store.Tx, list, value string) (tries uint64, suspect bool, rest string) {
	found, _ := tx.Reserved().Hash(triesPrefix + list)
	if all, ok := found.Get(value); ok {
		tries, rest = handler.MustCutUvarint(all)
	}
	return tries &^ suspectBit, tries&suspectBit != 0, rest
}

// takeItems pops up to count items for delivery, and dead-letters those that have no try left.
func takeItems(tx *store.Tx, r reservation, l *store.List, deliver func(item)) {
	for taken := int64(0); taken < r.count && l.Len() > 0; {
		i := item{maxTries: r.most, worker: r.worker, value: l.At(l.Len() - 1)}
		var rest string
		if i.tries, i.suspect, rest = triesOf(tx, r.list, i.value); i.suspect && taken > 0 {
			return
		}
		if l.PopBack(); i.tries != 0 || i.suspect {
			known, _ := tx.Reserved().MakeHash(triesPrefix + r.list)
			putTries(known, i.value, rest)
		}
		if i.maxTries != 0 && i.tries >= i.maxTries {
			requeue(tx, r.list, strconv.FormatUint(tx.NextToken(), 10), i, "")
			continue
		}
		i.tries, i.batched, taken = i.tries+1, taken > 0 && isolates(tx, r.most), taken+1
		if deliver(i); i.suspect {
			return
		}
	}
}

func putTries(known *store.Hash, value, tries string) {
	if tries == "" {
		known.Remove(value)
	} else {
		known.Put(value, tries)
	}
}

// ClearTries drops the delivery counts of a deleted list.
func ClearTries(tx *store.Tx, list string) {
	tx.Reserved().Delete(triesPrefix + list)
}
