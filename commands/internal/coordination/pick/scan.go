package pick

import (
	"strings"

	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func poolScan(tx *store.Tx, args []string) resp.Reply {
	args, include := listing.CutOption(tx, args, "include", 2)
	args, full := listing.CutFull(tx, args)
	if include == nil { // it may have followed FULL
		args, include = listing.CutOption(tx, args, "include", 2)
	}
	keys := listing.Keys{Command: "poolscan", Names: listing.KeysOfType(store.SetType, store.ZSetType)}
	if full {
		keys.Names = func(tx *store.Tx, o handler.ScanOptions, visit func(string)) uint64 {
			return handler.ScanPage(tx, o, candidates{tx}.scan, visit)
		}
	}
	keys.Describe = func(tx *store.Tx, name string) []resp.Reply {
		return describePool(tx, name, include != nil && strings.HasPrefix(name, include[1]), full)
	}
	return keys.Run(tx, args)
}

// describePool omits collections that show no sign of being used as a pool, unless they are included.
func describePool(tx *store.Tx, name string, included, full bool) []resp.Reply {
	exists := tx.Type(name) != store.NoneType && (included || isUsed(tx, name))
	remembered := full && isRemembered(tx, name)
	if !exists && !remembered {
		return nil
	}
	s, _ := statusOf(tx, name) // candidates have no other type
	var size, tickets int
	if s.members != nil {
		size, tickets = s.members.Len(), s.members.Tickets()
	}
	fields := []resp.Reply{resp.Bulk("members"), resp.Int(int64(size)), resp.Bulk("outstanding"), resp.Int(int64(tickets))}
	if full {
		for state, n := range s.counts(tx, name).Members {
			fields = append(fields, resp.Bulk(state), resp.Int(int64(n)))
		}
	}
	return fields
}

// isUsed reports whether a set or sorted set shows a sign of being a pool.
func isUsed(tx *store.Tx, name string) bool { return isLeased(tx, name) || tx.HasMemberState(name) }

func isLeased(tx *store.Tx, name string) bool {
	return tx.FeatureVersion() >= store.FeatureV4 && tx.Attachments().AnyIn(name)
}

func isRemembered(tx *store.Tx, name string) bool {
	return drainsOf(tx, name) != nil || absencesOf(tx, name) != nil
}

// candidates are the sets and sorted sets of a database, and the pools of which only drains or records are left.
type candidates struct{ tx *store.Tx }

// scan works like store.Tx.Scan. The keyspace and the hidden keys are both in the order of slots, so one cursor serves for both.
func (c candidates) scan(cursor uint64, count int, visit func(name string)) (next uint64) {
	var keys, hiddenKeys []string
	tx, hidden := c.tx, c.tx.Reserved()
	next = tx.Scan(cursor, count, func(key string, t store.Type) {
		if t == store.SetType || t == store.ZSetType {
			keys = append(keys, key)
		}
	})
	nextHidden := hidden.Scan(cursor, count, func(key string, _ store.Type) { hiddenKeys = append(hiddenKeys, key) })
	if next == 0 || nextHidden != 0 && nextHidden < next {
		next = nextHidden
	}
	isOnPage := func(in *store.Tx, key string) bool { return next == 0 || in.ScanPosition(key) < next }
	for _, key := range keys {
		if isOnPage(tx, key) {
			visit(key)
		}
	}
	for _, key := range hiddenKeys {
		if name, ok := c.emptyPoolOf(key); ok && isOnPage(hidden, key) {
			visit(name)
		}
	}
	return next
}

// emptyPoolOf returns the name of a pool without a key, for just one of its hidden keys.
func (c candidates) emptyPoolOf(hiddenKey string) (name string, ok bool) {
	name, ok = strings.CutPrefix(hiddenKey, store.DrainsPrefix)
	if !ok {
		name, ok = strings.CutPrefix(hiddenKey, store.AbsencesPrefix)
		ok = ok && drainsOf(c.tx, name) == nil
	}
	return name, ok && c.tx.Serves(name) && c.tx.Type(name) == store.NoneType
}
