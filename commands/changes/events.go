package changes

import (
	"strconv"

	"coordd/resp"
	"coordd/store"
)

// Events are stored as clients receive them, in resp.Wire form, so that each is encoded once
// however many watch it: [revision, kind, key, member, value, type].
const (
	eventHead = "*6\r\n"
	keyField  = 2
)

var kindNames = [...]string{store.Written: "set", store.Removed: "del", store.Expired: "expire", store.Modified: "changed"}

func appendEvent(b []byte, revision uint64, c *store.Change) []byte {
	member, value := resp.Null, resp.Null
	if c.HasMember {
		member = resp.Bulk(c.Member)
	}
	switch {
	case c.Kind != store.Written || c.Type == store.SetType:
	case c.Type == store.ZSetType:
		value = resp.Bulk(resp.FormatDouble(c.Score))
	default:
		value = resp.Bulk(c.Value)
	}
	b = resp.Int(int64(revision)).Append(append(b, eventHead...), resp.Wire)
	for _, field := range [...]resp.Reply{resp.Bulk(kindNames[c.Kind]), resp.Bulk(c.Key), member, value, resp.Bulk(c.Type.String())} {
		b = field.Append(b, resp.Wire)
	}
	return b
}

// events is a sequence of encoded events.
type events struct {
	wire  []byte
	count int
}

func (e *events) add(revision uint64, c *store.Change) {
	e.wire = appendEvent(e.wire, revision, c)
	e.count++
}

// addSynced adds the marker that follows the initial state.
func (e *events) addSynced(revision uint64) {
	e.wire = resp.Array(resp.Int(int64(revision)), resp.Bulk("synced"), resp.Null, resp.Null, resp.Null, resp.Null).Append(e.wire, resp.Wire)
	e.count++
}

// addAll adds count encoded events or, unless keep is nil, those whose keys it accepts.
func (e *events) addAll(wire string, count int, keep func(key string) bool) {
	if keep == nil {
		e.wire, e.count = append(e.wire, wire...), e.count+count
		return
	}
	for rest := []byte(wire); len(rest) > 0; {
		event, size, err := resp.Parse(rest)
		if err != nil {
			panic("changes: a stored event does not parse: " + err.Error())
		}
		if keep(event.Elems[keyField].Str) {
			e.wire, e.count = append(e.wire, rest[:size]...), e.count+1
		}
		rest = rest[size:]
	}
}

// reply returns the reply of CHANGES in resp.Wire form.
func (e *events) reply(cursor string) []byte {
	const heads = 32
	b := append(make([]byte, 0, heads+len(cursor)+len(e.wire)), "*2\r\n"...)
	b = append(resp.Bulk(cursor).Append(b, resp.Wire), '*')
	return append(append(strconv.AppendInt(b, int64(e.count), 10), "\r\n"...), e.wire...)
}
