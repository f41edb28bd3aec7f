package store

import (
	"sort"
	"strings"

	"coordd/store/internal/cow"
	"coordd/store/internal/packed"
)

// streamNode is a run of entries. Most entries of a stream have the same fields,
// so those of the first are kept once, and entries that have them too keep
// their values only.
type streamNode struct {
	own     *cow.Owner
	first   StreamID       // of the entry that it was made for
	last    StreamID       // the highest that it was ever given
	bytes   int            // its size as a listpack of Redis, which is never given back
	gone    int            // entries taken out again, which Redis only marks
	fields  []string       // of the first entry
	entries packed.Entries // see pack; the milliseconds of their IDs count from first
}

// newNode makes a node for an entry; the names of the fields are cloned.
func newNode(own *cow.Owner, id StreamID, fields []string) *streamNode {
	n := &streamNode{own: own, first: id, last: id, bytes: packedHeader}
	for i := 0; i < len(fields); i += 2 {
		name := strings.Clone(fields[i])
		n.fields = append(n.fields, name)
		n.bytes += packedLen(name)
	}
	// Before them how many entries are there, how many are gone, how many fields
	// there are; behind them a zero.
	n.bytes += packedInt(1) + packedInt(0) + packedInt(int64(len(n.fields))) + packedInt(0)
	return n
}

func packedInt(i int64) int { return packedIntLen(i) + 1 }

// copyFor copies a node for a new owner.
func (n *streamNode) copyFor(own *cow.Owner) *streamNode {
	c := *n
	c.own, c.entries = own, n.entries.Clone()
	return &c
}

// full tells whether an entry with these fields needs another node.
func (n *streamNode) full(fields []string, limits StreamNodeLimits) bool {
	size := 0
	for _, word := range fields {
		size += len(word)
	}
	return limits.exceededBy(n.entries.Len()+n.gone+1, n.bytes+size)
}

// add puts an entry behind the others; it is cloned.
func (n *streamNode) add(id StreamID, fields []string) {
	text, size := n.pack(make([]byte, 0, 256), fields)
	// Before the words: flags and the distance to the first id; behind them: how
	// many words there are.
	size += packedInt(0) + packedInt(int64(id.Millis-n.first.Millis)) + packedInt(int64(id.Seq-n.first.Seq))
	n.bytes += size
	n.last = id
	n.entries.Append(id.Millis-n.first.Millis, id.Seq, text)
}

// id returns the ID of an entry.
func (n *streamNode) id(at int) StreamID {
	millis, seq := n.entries.ID(at)
	return StreamID{n.first.Millis + millis, seq}
}

// pack appends the text of an entry, and returns the size that its words have in Redis. The text
// begins with the number of fields, or with 0 if they are those of the node. The words follow.
func (n *streamNode) pack(b []byte, fields []string) (text []byte, size int) {
	from, step, count := 0, 1, len(fields)/2
	if n.hasFieldsOf(fields) {
		from, step = 1, 2
		b = append(b, 0)
		size = packedInt(int64(count + 3))
	} else {
		b = packed.AppendUint(b, uint64(count))
		size = packedInt(int64(count)) + packedInt(int64(2*count+4))
	}
	for i := from; i < len(fields); i += step {
		b = packed.AppendString(b, fields[i])
		size += packedLen(fields[i])
	}
	return b, size
}

func (n *streamNode) hasFieldsOf(fields []string) bool {
	if len(n.fields) != len(fields)/2 {
		return false
	}
	for i, name := range n.fields {
		if fields[2*i] != name {
			return false
		}
	}
	return true
}

// search is the index of the first entry that is not before id.
func (n *streamNode) search(id StreamID) int {
	return sort.Search(n.entries.Len(), func(i int) bool { return !n.id(i).Before(id) })
}

// fieldsAt are the fields and values of an entry.
func (n *streamNode) fieldsAt(at int) []string {
	r := packed.Reader{Text: n.entries.Text(at)}
	count := int(r.Uint())
	same := count == 0
	if same {
		count = len(n.fields)
	}
	fields := make([]string, 0, 2*count)
	for i := range count {
		if same {
			fields = append(fields, n.fields[i], r.Next())
		} else {
			fields = append(fields, r.Next(), r.Next())
		}
	}
	return fields
}

// take removes the entries [from, to).
func (n *streamNode) take(from, to int) {
	n.entries.Delete(from, to)
	n.gone += to - from
}
