package block

import (
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// groupRead is how XREADGROUP advanced the consumer group of one stream.
type groupRead struct {
	from, to stream.ID // the last delivered ID before and after
	read     int64     // entries-read before
	pending  int       // entries that became pending
}

func (r groupRead) encode() string {
	return encodeUint(r.from.Millis) + encodeUint(r.from.Seq) + encodeUint(r.to.Millis) + encodeUint(r.to.Seq) +
		encodeUint(uint64(r.read)) + encodeUint(uint64(r.pending))
}

func parseGroupRead(text string) groupRead {
	field := func(i int) uint64 { return decodeUint(text[8*i:]) }
	return groupRead{
		from: stream.ID{Millis: field(0), Seq: field(1)}, to: stream.ID{Millis: field(2), Seq: field(3)},
		read: int64(field(4)), pending: int(field(5)),
	}
}

// untouched returns the entries of the read that have not been acknowledged, claimed or
// read again.
func (r groupRead) untouched(g *stream.Group, consumer string) (ids []stream.ID) {
	first, _ := r.from.Next()
	g.EachPending(first, r.to, func(p stream.Pending) bool {
		if p.Consumer == consumer && p.Deliveries == 1 {
			ids = append(ids, p.ID)
		}
		return true
	})
	return ids
}

// findGroup returns a consumer group for reading, or nil.
func findGroup(tx *store.Tx, key, name string) *stream.Group {
	s, err := tx.Stream(key)
	if err != nil {
		return nil
	}
	return s.Group(name)
}

// prepareGroupRead is prepareUndo for XREADGROUP. The data is the group, the consumer
// and a groupRead for each key.
func prepareGroupRead(tx *store.Tx, args []string, qs []Queue) func(resp.Reply) *undo {
	group, consumer := groupOption(args)
	reads := make([]groupRead, len(qs))
	for i, q := range qs {
		if g := findGroup(tx, q.Key, group); g != nil {
			reads[i] = groupRead{from: g.Last(), read: g.Read()}
		}
	}
	return func(resp.Reply) *undo {
		u := &undo{kind: undoRead, data: []string{group, consumer}}
		for i, r := range reads {
			if g := findGroup(tx, qs[i].Key, group); g != nil && g.Last() != r.from {
				r.to = g.Last()
				r.pending = len(r.untouched(g, consumer))
				u.keys = append(u.keys, qs[i].Key)
				u.data = append(u.data, r.encode())
			}
		}
		if u.keys == nil {
			return nil
		}
		return u
	}
}

// revertGroupRead rewinds the groups, unless that would deliver an entry twice. The
// entries then stay pending, like those of any consumer that has crashed.
func revertGroupRead(tx *store.Tx, u *undo) bool {
	group, consumer, reads := u.data[0], u.data[1], u.data[2:]
	for i, key := range u.keys {
		r, g := parseGroupRead(reads[i]), findGroup(tx, key, group)
		if g == nil || g.Last() != r.to || len(r.untouched(g, consumer)) != r.pending {
			return false
		}
	}
	for i, key := range u.keys {
		s, _ := tx.MakeStream(key)
		r, g := parseGroupRead(reads[i]), s.OpenGroup(group)
		for _, id := range r.untouched(g, consumer) {
			g.Release(id)
		}
		g.SetLast(r.from, r.read)
	}
	return true
}
