package fence

import "coordd/store"

// RecordCount returns the number of active and released records.
func RecordCount(tx *store.Tx) int {
	r := fenceRecordsOf(tx)
	if released := r.lru().Len(); released > 0 {
		return r.tx.Len() - 2 + released // two keys hold all released records
	}
	return r.tx.Len()
}
