package commands

import (
	"encoding/binary"
	"strings"

	"coordd/store"
)

// A queue is an ordinary list: producers push at its left end. RESERVE takes an
// item off the right end, as RPOP does, and keeps it out of sight until it is
// acknowledged, given back, or its time is over; what comes back goes to the right
// end. All that is kept of it stands in the database beside the list's one
// (store.Tx.Reserved), so DEL and RENAME of the list leave it alone, and FLUSHDB
// does not.
//
// A list holds plain strings, so how often an item was tried is remembered apart,
// by its value, for the items that have come back. Whoever takes one of them by
// other words (RPOP, LREM) leaves that memory behind, and an equal item that is
// pushed later may inherit it, as long as the list is there: what is made anew
// under its name, or moved to another one, was never tried. Of equal items the last
// that came back is the first that is taken.

// The keys beside a list. They are in snapshots and never change.
const (
	itemsPrefix = "i" // hash of ticket to item
	triesPrefix = "t" // hash of value to tries, the latest first, of items that came back
)

// item is what is kept of a reserved item.
type item struct {
	tries   uint64 // this one counts
	most    uint64 // of tries; 0: no limit
	delayed bool   // nobody has it: it comes back when its delay is over
	worker  string
	value   string
}

func (i item) encode() string {
	b := binary.AppendUvarint(nil, i.tries)
	b = binary.AppendUvarint(b, i.most)
	state := byte('r')
	if i.delayed {
		state = 'd'
	}
	b = append(b, state)
	b = binary.AppendUvarint(b, uint64(len(i.worker)))
	b = append(b, i.worker...)
	return string(append(b, i.value...))
}

// parseItem reads what encode wrote; nothing else is ever there.
func parseItem(text string) (i item) {
	var n uint64
	i.tries, text = cutNumber(text)
	i.most, text = cutNumber(text)
	i.delayed, text = text[0] == 'd', text[1:]
	n, text = cutNumber(text)
	i.worker, i.value = text[:n], text[n:]
	return i
}

// cutNumber reads a uvarint off a text that has one.
func cutNumber(text string) (n uint64, rest string) {
	n, size := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
	if size <= 0 {
		panic("commands: a reservation does not decode")
	}
	return n, text[size:]
}

// deadList is where the items of a list go that were tried too often. It must be
// of the same slot, and ok is false for the few names for which there is none:
// those with a "}" and no hash tag.
func deadList(list string) (name string, ok bool) {
	if _, behind, found := strings.Cut(list, "{"); found {
		if tag, _, found := strings.Cut(behind, "}"); found && tag != "" {
			return list + ":dead", true
		}
	}
	return "{" + list + "}:dead", !strings.Contains(list, "}")
}

// returnReserved is what happens to an item whose time, or whose delay, is over.
func returnReserved(hidden *store.Tx, key, ticket, text string) {
	list, ours := strings.CutPrefix(key, itemsPrefix)
	if !ours {
		return
	}
	i := parseItem(text)
	event := "lapse"
	if i.delayed {
		event = "delayed"
	}
	putBack(hidden.Visible(), list, ticket, i, event)
}

// putBack ends a reservation whose item was not acknowledged: it goes to the
// list's right end or, if it was tried as often as it may be, to the list of the
// dead, and also while something else has the name of the list. If that has both
// names, or nobody has said MAXTRIES of the item, it stays out of sight and is
// tried again.
func putBack(tx *store.Tx, list, ticket string, i item, event string) {
	dead := i.most != 0 && i.tries >= i.most && !i.delayed
	if !dead {
		if l, err := tx.MakeList(list); err == nil {
			l.PushBack(i.value)
			remember(tx, list, i, l)
			Notify(tx, ListEvents, event, list)
			return
		}
	}
	if i.most != 0 {
		name, _ := deadList(list)
		if l, err := tx.MakeList(name); err == nil {
			l.PushFront(i.value)
			Notify(tx, ListEvents, "dead", list)
			return
		}
	}
	const again = 60_000 // ms
	items, _ := tx.Reserved().MakeHash(itemsPrefix + list)
	items.Set(ticket, i.encode())
	items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LogClock, again))
}

// mostEqual is of how many equal items tries are remembered, the last that came back.
const mostEqual = 64

// remember notes how often an item that has come back to a list was tried.
func remember(tx *store.Tx, list string, i item, l *store.List) {
	known, _ := tx.Reserved().MakeHash(triesPrefix + list)
	before, _ := known.Get(i.value)
	known.Put(i.value, firstNumbers(string(binary.AppendUvarint(nil, i.tries))+before, mostEqual))
	const room = 64 // so that short lists are not looked through each time
	if known.Len() > 2*l.Len()+room {
		forgetTaken(known, l)
	}
}

// forgetTaken forgets the items that are no more in the list, since others have taken
// them. It looks at all of it, once in as many returns.
func forgetTaken(known *store.Hash, l *store.List) {
	there := make(map[string]int, l.Len())
	for at := range l.Len() {
		there[l.At(at)]++
	}
	var values []string // in an order that is the same everywhere
	known.Each(func(value, _ string) bool {
		values = append(values, value)
		return true
	})
	for _, value := range values {
		tries, _ := known.Get(value)
		putTries(known, value, firstNumbers(tries, there[value]))
	}
}

// firstNumbers is at most n numbers from the front of a text that consists of such.
func firstNumbers(text string, n int) string {
	rest := text
	for ; n > 0 && rest != ""; n-- {
		_, rest = cutNumber(rest)
	}
	return text[:len(text)-len(rest)]
}

// recall tells how often the item that was just taken off a list has been tried,
// and forgets it.
func recall(tx *store.Tx, list, value string) uint64 {
	found, _ := tx.Reserved().Hash(triesPrefix + list)
	if found == nil {
		return 0
	}
	all, ok := found.Get(value)
	if !ok {
		return 0
	}
	known, _ := tx.Reserved().MakeHash(triesPrefix + list)
	tries, rest := cutNumber(all)
	putTries(known, value, rest)
	return tries
}

func putTries(known *store.Hash, value, tries string) {
	if tries == "" {
		known.Remove(value)
	} else {
		known.Put(value, tries)
	}
}

// forgetTries is called when a list has gone.
func forgetTries(tx *store.Tx, list string) {
	tx.Reserved().Delete(triesPrefix + list)
}
