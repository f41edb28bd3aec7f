package pick

import (
	"math"
	"strings"

	"coordd/commands/internal/coordination/listing"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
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

// describePool omits names that are not pools.
func describePool(tx *store.Tx, name string, included, full bool) []resp.Reply {
	if !isListed(tx, name, included, full) {
		return nil
	}
	s, _ := statusOf(tx, name) // candidates have no other type
	var size, tickets int
	if s.members != nil {
		size, tickets = s.members.Len(), s.members.Tickets()
	}
	fields := []resp.Reply{resp.Bulk("members"), resp.Int(int64(size)), resp.Bulk("outstanding"), resp.Int(int64(tickets))}
	if !full {
		return fields
	}
	counts := s.counts(tx, name)
	for state, n := range counts.Members {
		fields = append(fields, resp.Bulk(state), resp.Int(int64(n)))
	}
	if tx.FeatureVersion() >= features.V8 {
		for health, n := range counts.Unhealthy {
			fields = append(fields, resp.Bulk("health-"+health), resp.Int(int64(n)))
		}
	}
	if tx.FeatureVersion() >= features.V9 {
		weightless := counts.members[stateDrained] - s.drains.Len()
		fields = append(fields, resp.Bulk("zero-weight"), resp.Int(int64(weightless)), resp.Bulk("infinite-weight"), resp.Int(int64(infiniteWeights(tx, name))))
	}
	return fields
}

// infiniteWeights counts the members that make every PICK fail, whatever their state.
func infiniteWeights(tx *store.Tx, pool string) int {
	sorted, _ := tx.ZSet(pool) // nil for a set
	return sorted.Len() - sorted.SeekScore(math.Inf(1), false)
}

func isListed(tx *store.Tx, name string, included, full bool) bool {
	if full {
		return isPool(tx, name, included)
	}
	return tx.Type(name) != store.NoneType && (included || looksUsed(tx, name))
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
	name, ok = strings.CutPrefix(hiddenKey, hiddenkey.DrainsPrefix)
	if !ok {
		name, ok = strings.CutPrefix(hiddenKey, hiddenkey.AbsencesPrefix)
		ok = ok && drainsOf(c.tx, name) == nil
	}
	return name, ok && c.tx.Slots().Serves(name) && c.tx.Type(name) == store.NoneType
}
