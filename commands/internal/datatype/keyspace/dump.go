package keyspace

import (
	"coordd/commands/core"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/handler"
	"coordd/internal/rdb"
	"coordd/resp"
	"coordd/store"
)

// dump serializes a value in Redis's format. The format cannot hold the TTLs or DOWN
// marks of pool members, so those are an error: a dead server would otherwise stay in
// its pool forever. PICK's rotation and tickets are omitted.
func dump(tx *store.Tx, args []string) resp.Reply {
	key := args[1]
	v, ok := ValueAt(tx, key)
	switch {
	case tx.Type(key) == store.NoneType:
		return resp.Null
	case !ok:
		return errLockMove
	case HasMemberState(tx, key):
		return errDumpMembers
	}
	payload, ok := encodePayload(tx, &v)
	if !ok {
		return errDumpMembers
	}
	return resp.Bulk(core.UnsafeString(payload))
}

// HasMemberState reports whether any pool member has a TTL or is marked DOWN.
func HasMemberState(tx *store.Tx, key string) bool {
	if tx.Type(key) == store.HashType {
		return false
	}
	of, refusal := handler.CollectionAt(tx, key, false)
	return !refusal.IsError() && (of.MemberDeadlines() > 0 || of.Marked())
}

// ValueAt is the value of a key; false if there is none, or none that Redis
// knows.
func ValueAt(tx *store.Tx, key string) (v rdb.Value, ok bool) {
	keep := func(elem string) bool {
		v.Elems = append(v.Elems, elem)
		return true
	}
	switch tx.Type(key) {
	case store.StringType:
		v.Kind = rdb.String
		v.Text, _, _ = tx.Get(key)
	case store.ListType:
		v.Kind = rdb.List
		l, _ := tx.List(key)
		l.Range(0, l.Len(), keep)
	case store.SetType:
		v.Kind = rdb.Set
		s, _ := tx.SetOf(key)
		s.Each(keep)
	case store.HashType:
		v.Kind = rdb.Hash
		h, _ := tx.Hash(key)
		h.Each(func(field, value string) bool { return keep(field) && keep(value) })
		for i := 0; h.MemberDeadlines() > 0 && i < len(v.Elems); i += 2 {
			v.Deadlines = append(v.Deadlines, tx.WallTime(h.MemberExpiry(v.Elems[i])))
		}
	case store.ZSetType:
		v.Kind = rdb.ZSet
		z, _ := tx.ZSet(key)
		z.Range(0, z.Len(), func(m string, score float64) bool {
			v.Scores = append(v.Scores, score)
			return keep(m)
		})
	case store.StreamType:
		v.Kind = rdb.StreamKind
		s, _ := tx.Stream(key)
		v.Stream = streams.Dump(s)
	default:
		return v, false
	}
	return v, true
}

// payloadSize estimates the size of a value's DUMP.
func payloadSize(v *rdb.Value) int {
	const frame, lengthBytes, numberBytes = 32, 5, 9
	size := frame + len(v.Text) + numberBytes*(len(v.Scores)+len(v.Deadlines))
	add := func(texts ...string) {
		for _, text := range texts {
			size += lengthBytes + len(text)
		}
	}
	if add(v.Elems...); v.Stream == nil {
		return size
	}
	for _, e := range v.Stream.Entries {
		add(e.Fields...)
	}
	for _, g := range v.Stream.Groups {
		add(g.Name)
		for _, c := range g.Consumers {
			add(c.Name)
		}
		size += 2 * frame * len(g.Pending)
	}
	return size + numberBytes*len(v.Stream.Entries)
}
