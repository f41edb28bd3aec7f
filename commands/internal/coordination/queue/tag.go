package queue

import (
	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/internal/varint"
	"coordd/store"
)

// tag is what an element of a queue or of a dead-letter list carries beside its payload (store.Item).
//
// Its encoding is part of the snapshot format: the job, and then numbers. Zeros at the end are left out, so
// further ones can be appended.
type tag struct {
	job
	history       // zero in a dead letter, which starts anew however it returns
	ready   int64 // Unix ms at which it joined the queue the last time
}

// on returns the element with a payload.
func (t tag) on(value string) store.Item {
	var suspect uint64
	if t.suspect {
		suspect = 1
	}
	numbers := []uint64{uint64(max(0, t.ready-t.enqueued)), t.tries, t.timeouts, suspect}
	for len(numbers) > 0 && numbers[len(numbers)-1] == 0 {
		numbers = numbers[:len(numbers)-1]
	}
	b := t.job.append(make([]byte, 0, 64)) // on the stack
	return store.Item{Value: value, Tag: string(varint.AppendUints(b, numbers...))}
}

// parseTag returns the zero value for "".
func parseTag(text string) (t tag) {
	if text == "" {
		return t
	}
	next := func() (n uint64) {
		if text != "" {
			n, text = handler.MustCutUvarint(text)
		}
		return n
	}
	t.job, text = cutJob(text)
	t.ready = t.enqueued + int64(next())
	t.tries = next()
	t.timeouts = next()
	t.suspect = next() == 1
	return t
}

// pushJob adds an item at the back of a queue, for its first try. It has no tag if j is the zero value.
func pushJob(tx *store.Tx, l *store.List, j job, value string) {
	if j.exists() {
		l.InsertItem(0, tag{job: j, ready: tx.Now()}.on(value))
	} else {
		l.PushFront(value)
	}
}

// agedItems is how many items readyAge looks at. Items join at the back, so an older one is further on only if
// so many have been put ahead of it.
const agedItems = 1000

// readyAge returns the longest time in ms that one of a queue's next items has been ready, or -1 if none has a tag.
func readyAge(tx *store.Tx, l *store.List) int64 {
	age := int64(-1)
	if !l.HasTags() {
		return age
	}
	l.RangeTags(max(0, l.Len()-agedItems), l.Len(), func(text string) bool {
		age = max(age, listing.Age(tx, parseTag(text).ready))
		return true
	})
	return age
}
