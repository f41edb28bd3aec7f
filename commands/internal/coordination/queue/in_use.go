package queue

import "coordd/store"

// InUse reports whether a list has reserved, delayed or requeued items.
func InUse(tx *store.Tx, list string) bool {
	hidden := tx.Reserved()
	return hidden.Len() > 0 && (hidden.Type(itemsPrefix+list) != store.NoneType || hidden.Type(triesPrefix+list) != store.NoneType)
}
