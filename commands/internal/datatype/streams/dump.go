package streams

import (
	"coordd/internal/rdb"
	"coordd/store"
	"coordd/store/stream"
)

// Dump is a stream as DUMP writes it.
func Dump(s *store.Stream) *rdb.Stream {
	v := &rdb.Stream{Last: rdb.ID(s.Last()), Deleted: rdb.ID(s.Deleted()), Added: uint64(s.Added())}
	s.Range(stream.ID{}, stream.MaxID, func(id stream.ID, fields []string) bool {
		v.Entries = append(v.Entries, rdb.Entry{ID: rdb.ID(id), Fields: fields})
		return true
	})
	s.EachGroup(func(g *stream.Group) { v.Groups = append(v.Groups, groupValue(g)) })
	return v
}

func groupValue(g *stream.Group) rdb.Group {
	v := rdb.Group{Name: g.Name(), Last: rdb.ID(g.Last()), Read: g.Read()}
	g.EachPending(stream.ID{}, stream.MaxID, func(p stream.Pending) bool {
		v.Pending = append(v.Pending, rdb.Pending{ID: rdb.ID(p.ID), Delivered: p.At, Times: uint64(p.Deliveries)})
		return true
	})
	g.EachPendingByTime(func(p stream.Pending) bool {
		if !g.Unowned(p) {
			return false
		}
		v.Released = append(v.Released, rdb.ID(p.ID))
		return true
	})
	g.EachConsumer(func(c *stream.Consumer) {
		reader := rdb.Consumer{Name: c.Name(), Seen: c.Seen(), Active: c.Active()}
		g.EachPendingOf(c, stream.ID{}, stream.MaxID, func(p stream.Pending) bool {
			reader.Pending = append(reader.Pending, rdb.ID(p.ID))
			return true
		})
		v.Consumers = append(v.Consumers, reader)
	})
	return v
}

// Restore fills a new stream from a value that passed rdb.Value.Valid.
func Restore(s *store.Stream, v *rdb.Stream) {
	for _, e := range v.Entries {
		s.Append(stream.ID(e.ID), e.Fields)
	}
	s.SetID(stream.ID(v.Last), int64(v.Added), stream.ID(v.Deleted))
	for i := range v.Groups {
		from := &v.Groups[i]
		s.MakeGroup(from.Name, stream.ID(from.Last), from.Read)
		putGroup(s.OpenGroup(from.Name), from)
	}
}

// putGroup gives a new group its consumers, and each of them what it had.
func putGroup(g *stream.Group, v *rdb.Group) {
	pending := make(map[rdb.ID]rdb.Pending, len(v.Pending)) // for look-up only
	for _, p := range v.Pending {
		pending[p.ID] = p
	}
	for _, id := range v.Released {
		g.Nack(stream.ID(id), int64(pending[id].Times))
	}
	for _, c := range v.Consumers {
		g.MakeConsumer(c.Name, c.Seen)
		if c.Active != stream.Unknown {
			g.SawConsumer(c.Name, c.Active, true)
		}
		g.SawConsumer(c.Name, c.Seen, false)
		for _, id := range c.Pending {
			p := pending[id]
			g.Assign(stream.Pending{ID: stream.ID(id), Consumer: c.Name, At: p.Delivered, Deliveries: int64(p.Times)})
		}
	}
}
