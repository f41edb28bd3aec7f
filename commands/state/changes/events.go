package changes

import (
	"strconv"
	"strings"

	"coordd/internal/features"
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

// showsDrained reports whether a change writes a pool's member that has a drain, which is reported with weight 0.
func showsDrained(tx *store.Tx, c *store.Change) bool {
	inPool := c.Type == store.SetType || c.Type == store.ZSetType
	return inPool && c.Kind == store.Written && tx.FeatureVersion() >= features.V8 && tx.On(c.DB).IsDrained(c.Key, c.Member)
}

func appendEvent(b []byte, tx *store.Tx, revision uint64, c *store.Change) []byte {
	member, value := resp.Null, resp.Null
	if c.HasMember {
		member = resp.Bulk(c.Member)
	}
	switch {
	case showsDrained(tx, c):
		value = resp.Bulk("0")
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

// Events is a sequence of encoded events. It shares them with the history, so that they are copied only
// into the reply.
type Events struct {
	chunks       []string
	Count, Bytes int
}

// add adds count encoded events or, unless keep is nil, those whose keys it accepts.
func (e *Events) add(chunk string, count int, keep func(key string) bool) {
	if keep != nil {
		chunk, count = filter(chunk, keep)
	}
	e.chunks = append(e.chunks, chunk)
	e.Count += count
	e.Bytes += len(chunk)
}

// AddAll adds further events or, unless keep is nil, those whose keys it accepts.
func (e *Events) AddAll(more Events, keep func(key string) bool) {
	if keep == nil {
		e.chunks = append(e.chunks, more.chunks...)
		e.Count += more.Count
		e.Bytes += more.Bytes
		return
	}
	for _, chunk := range more.chunks {
		e.add(chunk, 0, keep)
	}
}

func filter(chunk string, keep func(key string) bool) (kept string, count int) {
	var b strings.Builder
	for rest := []byte(chunk); len(rest) > 0; {
		event, size, err := resp.Parse(rest)
		if err != nil {
			panic("feeds: a stored event does not parse: " + err.Error())
		}
		if keep(event.Elems[keyField].Str) {
			b.Write(rest[:size])
			count++
		}
		rest = rest[size:]
	}
	return b.String(), count
}

// behind returns a head and the events as one array, for parseEvents.
func (e *Events) behind(head string) resp.Reply {
	fields := append(make([]resp.Reply, 0, 1+len(e.chunks)), resp.Bulk(head))
	for _, chunk := range e.chunks {
		fields = append(fields, resp.Bulk(chunk))
	}
	return resp.Array(fields...)
}

func parseEvents(chunks []resp.Reply, count int) Events {
	e := Events{chunks: make([]string, 0, len(chunks)), Count: count}
	for _, chunk := range chunks {
		e.add(chunk.Str, 0, nil)
	}
	return e
}

// AddSynced adds the marker that follows the initial state.
func (e *Events) AddSynced(revision uint64) {
	marker := resp.Array(resp.Int(int64(revision)), resp.Bulk("synced"), resp.Null, resp.Null, resp.Null, resp.Null)
	e.add(string(marker.Append(nil, resp.Wire)), 1, nil)
}

// Reply returns the reply of CHANGES in resp.Wire form.
func (e *Events) Reply(cursor string) []byte {
	const heads = 32
	b := append(make([]byte, 0, heads+len(cursor)+e.Bytes), "*2\r\n"...)
	b = append(resp.Bulk(cursor).Append(b, resp.Wire), '*')
	b = append(strconv.AppendInt(b, int64(e.Count), 10), "\r\n"...)
	for _, chunk := range e.chunks {
		b = append(b, chunk...)
	}
	return b
}
