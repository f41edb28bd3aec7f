package queue

import (
	"encoding/binary"
	"slices"
	"strings"

	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/store"
)

// pushReturned puts an item back into its list, and keeps its history.
func pushReturned(tx *store.Tx, list string, l *store.List, ticket string, i item) {
	if tx.FeatureVersion() < features.V7 {
		l.PushBack(i.value)
		saveTries(tx, list, i, l)
		return
	}
	if i.job.exists() {
		pushTagged(tx, list, l, i)
		return
	}
	returned, distance := returnedTo(tx, list), 0
	if i.back {
		distance = l.Len()
		l.PushFront(i.value)
	} else {
		l.PushBack(i.value)
		returned.moveFront(-1)
	}
	if i.history != (history{}) {
		returned.add(l, distance, ticket, i)
	}
}

// pushTagged is pushReturned from feature version 9.
func pushTagged(tx *store.Tx, list string, l *store.List, i item) {
	element := tag{job: i.job, history: i.history, ready: tx.Now()}.on(i.value)
	if i.back {
		l.InsertItem(0, element)
		return
	}
	l.InsertItem(l.Len(), element)
	returnedTo(tx, list).moveFront(-1)
}

// frontItem is the item that a list delivers next.
type frontItem struct {
	history
	job    job
	value  string
	member string // of returnedItems, or ""
	// If the history is from before feature version 7, byValue is set and rest has the counts of equal items.
	byValue bool
	rest    string
}

// peek takes a list that is not empty.
func peek(tx *store.Tx, list string, l *store.List) frontItem {
	first := frontItem{value: l.At(l.Len() - 1)}
	if t := parseTag(l.TagAt(l.Len() - 1)); t.exists() {
		first.job, first.history = t.job, t.history
		return first
	}
	if tx.FeatureVersion() >= features.V7 {
		if first.member = returnedTo(tx, list).find(l, first.value); first.member != "" {
			first.history = historyIn(first.member)
			return first
		}
	}
	first.tries, first.suspect, first.rest = triesOf(tx, list, first.value)
	first.byValue = first.history != history{}
	return first
}

// pop removes the result of peek, and its history.
func (first frontItem) pop(tx *store.Tx, list string, l *store.List) {
	l.PopBack()
	if first.byValue {
		known, _ := tx.Reserved().MakeHash(triesPrefix + list)
		putTries(known, first.value, first.rest)
	}
	if tx.FeatureVersion() < features.V7 {
		return
	}
	returned := returnedTo(tx, list)
	popped := int64(1)
	if first.member != "" {
		popped += max(0, positionIn(first.member)-frontIn(returned.read())) // other commands have taken those
		returned.remove(first.member)
	}
	returned.moveFront(popped)
}

// returnedItems has the histories of the items that have returned to a list at feature version 7 or 8.
//
// An item is known by the digest of its value. Equal ones are told apart by their positions, which are counted
// from the list's front and do not change when RESERVE or LPUSH runs. Other commands can shift the items. The
// positions are then wrong, which find detects, and equal items get the histories in order.
//
// The members of the sorted set all have the score 0. They are part of the snapshot format:
//
//	i<digest><position><history><ticket>   an item; the ticket makes it unique
//	p<position>                            the position of the list's front
type returnedItems struct {
	hidden *store.Tx
	key    string
}

const (
	itemTag, frontTag = "i", "p"
	numberSize        = 8
	firstPosition     = 1 << 62 // leaves room in both directions
)

func returnedTo(tx *store.Tx, list string) returnedItems {
	return returnedItems{tx.Reserved(), returnedPrefix + list}
}

func (r returnedItems) read() *store.ZSet {
	z, _ := r.hidden.ZSet(r.key)
	return z
}

func (r returnedItems) open() *store.ZSet {
	z, _ := r.hidden.MakeZSet(r.key)
	return z
}

func encodeNumber(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// digestPrefix is how the members of equal items begin.
func digestPrefix(value string) string { return itemTag + encodeNumber(hashItem(value)) }

const digestEnd = len(itemTag) + numberSize

func positionIn(member string) int64 {
	return int64(binary.BigEndian.Uint64([]byte(member[digestEnd : digestEnd+numberSize])))
}

func historyIn(member string) (h history) {
	tries, rest := handler.MustCutUvarint(member[digestEnd+numberSize:])
	h.tries, h.suspect = tries&^suspectBit, tries&suspectBit != 0
	h.timeouts, _ = handler.MustCutUvarint(rest)
	return h
}

func frontMember(position int64) string { return frontTag + encodeNumber(uint64(position)) }

// frontIn takes a set that is not empty.
func frontIn(z *store.ZSet) int64 {
	member, _ := z.At(z.Len() - 1)
	return int64(binary.BigEndian.Uint64([]byte(member[len(frontTag):])))
}

// moveFront follows some pops at the list's front, or a push there if by is -1.
func (r returnedItems) moveFront(by int64) {
	if r.read().Len() == 0 {
		return
	}
	z := r.open()
	front := frontIn(z)
	z.Put(frontMember(front+by), 0)
	z.Remove(frontMember(front))
}

// add records an item that has a number of others ahead of it in l.
func (r returnedItems) add(l *store.List, distance int, ticket string, i item) {
	z := r.open()
	if z.Len() == 0 {
		z.Put(frontMember(firstPosition), 0)
	}
	tries := i.tries
	if i.suspect {
		tries |= suspectBit
	}
	position := encodeNumber(uint64(frontIn(z) + int64(distance)))
	z.Put(digestPrefix(i.value)+position+string(varint.AppendUints(nil, tries, i.timeouts))+ticket, 0)
	if z.Len() > 2*l.Len()+pruneSlack {
		pruneReturned(z, l)
	}
}

func (r returnedItems) remove(member string) {
	z := r.open()
	z.Remove(member)
	if z.Len() == 1 {
		z.Remove(frontMember(frontIn(z)))
	}
}

// find returns the member of the value at the front of l, or "" if that item has not returned.
func (r returnedItems) find(l *store.List, value string) (member string) {
	z := r.read()
	if z.Len() == 0 {
		return ""
	}
	prefix := digestPrefix(value)
	first, _ := z.At(z.SeekLex(prefix, false))
	if !strings.HasPrefix(first, prefix) {
		return ""
	}
	front := frontIn(z)
	if positionIn(first) <= front {
		return first
	}
	last, _ := z.At(z.SeekLex(prefix+"\xff", false) - 1)
	index := int64(l.Len()-1) - (positionIn(last) - front)
	if positionsHold := index >= 0 && l.At(int(index)) == value; positionsHold {
		return ""
	}
	return first
}

// pruneSlack avoids scanning short lists every time.
const pruneSlack = 64

// pruneReturned drops the members of items that other commands have taken from the list. The full scan is
// amortized over as many calls of add.
func pruneReturned(z *store.ZSet, l *store.List) {
	present := make(map[string]int, l.Len())
	l.Range(0, l.Len(), func(value string) bool {
		present[digestPrefix(value)]++
		return true
	})
	var members []string
	z.Range(0, z.Len()-1, func(member string, _ float64) bool {
		members = append(members, member)
		return true
	})
	for _, member := range slices.Backward(members) {
		if present[member[:digestEnd]] == 0 {
			z.Remove(member)
		} else {
			present[member[:digestEnd]]--
		}
	}
}
