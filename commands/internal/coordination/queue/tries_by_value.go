package queue

import (
	"encoding/binary"

	"coordd/commands/internal/handler"
	"coordd/store"
)

// Up to feature version 6, the delivery counts of returned items are stored by value, and those of equal items
// are used last in, first out. Later versions use up what is left of them.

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
	if known.Len() > 2*l.Len()+pruneSlack {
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

func putTries(known *store.Hash, value, tries string) {
	if tries == "" {
		known.Remove(value)
	} else {
		known.Put(value, tries)
	}
}
