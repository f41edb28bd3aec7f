package fence

import (
	"coordd/resp"
	"coordd/store"
)

// At feature version 1, a name with a record accepts any token that is not older
// than the record, granted or not, and records are never lowered or dropped. Old
// log entries and mixed clusters depend on exactly these replies and writes.

func checkV1(tx *store.Tx, name string, token uint64) (refusal resp.Reply) {
	records, key := fenceRecordsOf(tx), fenceKey(tx.DB(), name)
	seen := records.activeToken(key)
	held, _ := tx.Lock(name) // a key of another type is no lock
	newest, holds := newestHolder(held, token)
	newest = max(newest, seen, token)
	shares := holds && held.Mode() != store.Exclusive
	switch {
	case token < newest && !shares:
		return errFenced(token, newest, name)
	case seen == 0 && !holds:
		return errFencedUnknown(token, name)
	case newest > seen:
		records.setActive(key, newest)
	}
	return resp.Reply{}
}

func noteGrantV1(records fenceRecords, key string, token uint64) {
	if seen := records.activeToken(key); seen != 0 && seen < token {
		records.setActive(key, token)
	}
}
