package lease

import (
	"coordd/internal/features"
	"coordd/store"
)

// hasDueSet reports whether deadlines are in one sorted set, as they are up to feature version 2.
func hasDueSet(tx *store.Tx) bool { return tx.FeatureVersion() < features.V3 }

// dueSet returns that set, or nil after upgrade.
func dueSet(tx *store.Tx) *store.ZSet {
	due, _ := tx.On(store.Leases).ZSet(dueKey)
	return due
}

func firstInDueSet(tx *store.Tx) []string {
	due := dueSet(tx)
	ids := make([]string, 0, store.WarmAtOnce)
	due.Range(0, min(due.Len(), store.WarmAtOnce), func(id string, at float64) bool {
		if int64(at) > tx.Clocks().LeaseTime() {
			return false
		}
		ids = append(ids, id)
		return true
	})
	return ids
}

// upgrade moves the deadlines to the records, in the first entry of feature version 3.
func upgrade(tx *store.Tx) {
	due := dueSet(tx)
	if due == nil || hasDueSet(tx) {
		return
	}
	ids, times := make([]string, 0, due.Len()), make([]int64, 0, due.Len())
	due.Range(0, due.Len(), func(id string, at float64) bool {
		ids, times = append(ids, id), append(times, int64(at))
		return true
	})
	leases := tx.On(store.Leases)
	for i, id := range ids {
		leases.WarmAhead(ids, i)
		tx.LeaseDeadlines().Set(id, times[i])
	}
	leases.Delete(dueKey)
}
