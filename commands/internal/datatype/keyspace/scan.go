package keyspace

import (
	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func listKeys(tx *store.Tx, args []string) resp.Reply {
	if tx.Originals() != nil {
		return keysWithOriginals(tx, args)
	}
	pattern := glob.NewMatcher(tx, args[1])
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	tx.Each(func(key string, _ store.Type) bool {
		if pattern.Fits(key) {
			found.AddBulk(key)
		}
		return !glob.Exhausted(&pattern)
	})
	return pattern.Reply(found.Reply())
}

// scanEnd is after every position that a cursor can stand at.
const scanEnd = 1 << 53

// scan walks the keys of one group. The cursor is the store's: a position,
// which needs no memory of the walk on any node.
func scan(tx *store.Tx, args []string) resp.Reply {
	o, refusal := handler.ParseScan(args)
	if refusal.IsError() {
		return refusal
	}
	if o.Cursor >= scanEnd {
		return handler.ScanReply(0, nil)
	}
	if tx.Originals() != nil {
		return scanWithOriginals(tx, args, o)
	}
	found := handler.NewValues(tx, 0)
	pattern := glob.NewMatcher(tx, o.Pattern)
	next := handler.ScanPage(tx, o, tx.Scan, func(key string, t store.Type) {
		if o.Selects(t) && pattern.Fits(key) {
			found.AddBulk(key)
		}
	})
	return pattern.Reply(handler.ScanReply(next, found.Reply().Elems))
}
