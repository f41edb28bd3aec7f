package lock

import "coordd/store"

// AddWaiters adds the waiting owners of a page of locks, in all databases, to total.
func AddWaiters(tx *store.Tx, total *int, cursor uint64, count int) (next uint64) {
	q := waitQueuesOf(tx)
	return q.read(awaitedKey).Scan(cursor, count, func(lock string, _ float64) {
		*total += q.read(queuePrefix + lock).Len()
	})
}
