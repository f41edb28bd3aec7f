package keyspace

import (
	"cmp"
	"slices"

	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// In a store.Scratch, SCAN, KEYS and DBSIZE cover the whole cluster. The groups answer for the keys that have no
// copy, and the Scratch for the others. So a script sees its own writes.

func dbSizeWithOriginals(tx *store.Tx, args []string) resp.Reply {
	others := tx.Originals().List(tx, args)
	if others.Failure != "" {
		return resp.Error(others.Failure)
	}
	return resp.Int(int64(others.Count + tx.Len()))
}

func keysWithOriginals(tx *store.Tx, args []string) resp.Reply {
	keys, _ := pageWithOriginals(tx, args, handler.ScanOptions{Pattern: args[1]})
	return keys
}

func scanWithOriginals(tx *store.Tx, args []string, o handler.ScanOptions) resp.Reply {
	keys, next := pageWithOriginals(tx, args, o)
	if keys.IsError() {
		return keys
	}
	return handler.ScanReply(next, keys.Elems)
}

// pageWithOriginals returns the keys in the order of a single group, so that the reply does not depend
// on which of them have copies.
func pageWithOriginals(tx *store.Tx, args []string, o handler.ScanOptions) (_ resp.Reply, next uint64) {
	const keysAtOnce = 16
	page := tx.Originals().List(tx, args)
	if page.Failure != "" {
		return resp.Error(page.Failure), 0
	}
	end := uint64(scanEnd)
	if page.Next != 0 {
		end = store.PositionOf(page.Next, tx.FeatureVersion())
	}
	pattern := glob.NewMatcher(tx, o.Pattern)
	add := func(key string, t store.Type) {
		if tx.ScanPosition(key) < end && o.Selects(t) && pattern.Fits(key) {
			page.Keys = append(page.Keys, key)
		}
	}
	position := tx.Scan(store.PositionOf(o.Cursor, tx.FeatureVersion()), keysAtOnce, add)
	for position != 0 && position < end {
		position = tx.Scan(position, keysAtOnce, add)
	}
	found := handler.NewValues(tx, len(page.Keys))
	for _, key := range inScanOrder(tx, page.Keys) {
		found.AddBulk(key.name)
	}
	return pattern.Reply(found.Reply()), page.Next
}

type positionedKey struct {
	position uint64
	name     string
}

func inScanOrder(tx *store.Tx, keys []string) []positionedKey {
	sorted := make([]positionedKey, len(keys))
	for i, key := range keys {
		sorted[i] = positionedKey{tx.ScanPosition(key), key}
	}
	slices.SortFunc(sorted, func(a, b positionedKey) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.name, b.name))
	})
	return sorted
}
