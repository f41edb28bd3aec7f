package queue

import (
	"strconv"

	"coordd/commands/internal/coordination/records"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/store"
)

// From feature version 8, all logs of failures in a group's database have one bound, at which the oldest record
// is dropped. Two hidden keys index the logs as they were when their queue last used them. They may name a log that
// has moved away, and lack one that has arrived with a slot or from a transaction across groups.
const (
	logAgesKey  = hiddenkey.FailureIndex       // sorted set of log names, by the time of their oldest records
	logSizesKey = hiddenkey.FailureIndex + "n" // hash of log name to number of records, and of "" to their sum

	maxAllFailures = 200_000
)

// failureLog is the log of a queue's failures, or of the items of a dead-letter list.
type failureLog struct {
	records.Log
	tx   *store.Tx
	name string // the prefix of its hidden key, and its owner
}

func failuresOf(tx *store.Tx, list string) failureLog {
	return failureLog{records.Of(tx, list), tx, hiddenkey.RecordsPrefix + list}
}

func deadFailuresOf(tx *store.Tx, deadList string) failureLog {
	return failureLog{records.OfElements(tx, deadList), tx, hiddenkey.DeadPrefix + deadList}
}

func logNamed(tx *store.Tx, name string) failureLog {
	if name[:1] == hiddenkey.DeadPrefix {
		return deadFailuresOf(tx, name[1:])
	}
	return failuresOf(tx, name[1:])
}

// hasOneBound reports whether the index exists. Before it, the queues have equal shares.
func hasOneBound(tx *store.Tx) bool { return tx.FeatureVersion() >= features.V8 }

// add appends a record. If there are too many in all it drops up to two, so that they shrink to a lowered bound.
func (l failureLog) add(f failure, limit int) {
	const affordableShares = 4
	l.Add(f.record(), limit)
	if !hasOneBound(l.tx) {
		return
	}
	l.index()
	bound := min(maxAllFailures, affordableShares*records.Affordable(l.tx))
	for dropped := 0; dropped < 2 && indexedSize(l.tx, "") > bound; dropped++ {
		dropOldest(l.tx)
	}
}

// dropOldest requires an index that is not empty.
func dropOldest(tx *store.Tx) {
	ages, _ := tx.Reserved().ZSet(logAgesKey)
	name, _ := ages.At(0)
	oldest := logNamed(tx, name)
	switch owner := name[1:]; {
	case tx.Holds().Has(owner), !tx.Slots().Serves(owner): // it must not change now, and is indexed again when it is used
		oldest.setIndexed(0)
	case oldest.Len() != indexedSize(tx, name):
		oldest.index()
	default:
		oldest.Trim(oldest.Len()-1, 0)
		oldest.index()
	}
}

// index must follow each change of the log.
func (l failureLog) index() {
	if hasOneBound(l.tx) {
		l.setIndexed(l.Len())
	}
}

// setIndexed takes 0 or the log's length.
func (l failureLog) setIndexed(size int) {
	before := indexedSize(l.tx, l.name)
	if size == 0 && before == 0 {
		return
	}
	total := indexedSize(l.tx, "") + size - before
	putIndexedSize(l.tx, l.name, size)
	putIndexedSize(l.tx, "", total)
	var oldest float64
	if size > 0 {
		oldest = float64(l.At(size - 1).Time)
	}
	ages, _ := l.tx.Reserved().MakeZSet(logAgesKey)
	if size == 0 {
		ages.Remove(l.name)
	} else {
		ages.Put(l.name, oldest)
	}
}

func indexedSize(tx *store.Tx, name string) int {
	sizes, _ := tx.Reserved().Hash(logSizesKey)
	text, _ := sizes.Get(name)
	size, _ := strconv.Atoi(text) // 0 if absent
	return size
}

func putIndexedSize(tx *store.Tx, name string, size int) {
	sizes, _ := tx.Reserved().MakeHash(logSizesKey)
	if size == 0 {
		sizes.Remove(name)
	} else {
		sizes.Put(name, strconv.Itoa(size))
	}
}
