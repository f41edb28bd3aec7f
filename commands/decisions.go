package commands

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/resp"
	"coordd/store"
)

// Decisions locates cluster-wide state, such as settings or users: a hash in the
// first group's system database, which only internal commands can reach.
type Decisions struct {
	Hash  string // key of the hash
	Index string // key of the index of the entry that changed it last
}

// Stamp notes that the running entry has changed the hash.
func (d Decisions) Stamp(tx *store.Tx) {
	tx.On(store.System).Set(d.Index, strconv.FormatUint(tx.Index(), 10))
}

// Read returns the values and the index of the entry that last changed them, or 0.
func (d Decisions) Read(tx *store.Tx) (index uint64, values map[string]string) {
	system, values := tx.On(store.System), map[string]string{}
	if hash, err := system.Hash(d.Hash); err == nil && hash != nil {
		hash.Each(func(field, value string) bool {
			values[strings.Clone(field)] = strings.Clone(value)
			return true
		})
	}
	text, _, _ := system.Get(d.Index)
	index, _ = strconv.ParseUint(text, 10, 64)
	return index, values
}

// Reply is Read as an answer, for ParseDecisions.
func (d Decisions) Reply(tx *store.Tx, _ []string) resp.Reply {
	index, values := d.Read(tx)
	pairs := []resp.Reply{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, resp.Bulk(name), resp.Bulk(values[name]))
	}
	return resp.Array(resp.Int(int64(index)), resp.Map(pairs...))
}

// ParseDecisions is the inverse of Reply. Any other reply yields no values.
func ParseDecisions(reply resp.Reply) (index uint64, values map[string]string) {
	values = map[string]string{}
	if len(reply.Elems) != 2 {
		return 0, values
	}
	pairs := reply.Elems[1].Elems
	for i := 0; i+1 < len(pairs); i += 2 {
		values[pairs[i].Str] = pairs[i+1].Str
	}
	return uint64(reply.Elems[0].Int), values
}
