package lease

import "coordd/store"

func isV2(tx *store.Tx) bool { return tx.FeatureVersion() < store.FeatureV3 }

// dueV2 returns the deadlines of feature version 2, or nil after upgrade.
func dueV2(tx *store.Tx) *store.ZSet {
	due, _ := tx.On(store.Leases).ZSet(dueKey)
	return due
}

func firstDueV2(tx *store.Tx) []string {
	due, ids := dueV2(tx), make([]string, 0, store.WarmAtOnce)
	due.Range(0, min(due.Len(), store.WarmAtOnce), func(id string, at float64) bool {
		if int64(at) > tx.LeaseTime() {
			return false
		}
		ids = append(ids, id)
		return true
	})
	return ids
}

// upgrade moves the deadlines to the records, in the first entry of feature version 3.
func upgrade(tx *store.Tx) {
	due := dueV2(tx)
	if due == nil || isV2(tx) {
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
		tx.SetLeaseDeadline(id, times[i])
	}
	leases.Delete(dueKey)
}
