package stream

import (
	"sort"
	"strings"

	"coordd/store/internal/cow"
	"coordd/store/internal/packed"
)

// Node is a run of entries. Most entries of a stream have the same fields,
// so those of the first are kept once, and entries that have them too keep
// their values only.
type Node struct {
	Owner   *cow.Owner
	First   ID             // the ID of the entry that the node was made for
	Last    ID             // the highest ID that the node ever had
	bytes   int            // the node's size as a listpack of Redis, which never shrinks
	gone    int            // entries taken out again, which Redis only marks
	Fields  []string       // the field names of the first entry
	Entries packed.Entries // see pack; the milliseconds of their IDs count from First
}

// NodeLimits are Redis's stream-node-max-entries and stream-node-max-bytes: a node that
// has reached one of them takes no more entries. 0 means no limit.
type NodeLimits struct{ Entries, Bytes int64 }

// MaxNodeBytes holds whatever the limits are, because a node is copied whole by the first
// write after a snapshot, and sent whole in a slot move.
const MaxNodeBytes = 1 << 20

// exceededBy reports whether a node of so many entries and bytes is too large.
func (l NodeLimits) exceededBy(entries, bytes int) bool {
	return l.Entries > 0 && int64(entries) > l.Entries || l.Bytes > 0 && int64(bytes) >= l.Bytes || bytes >= MaxNodeBytes
}

// NewNode makes a node for an entry; the names of the fields are cloned.
func NewNode(own *cow.Owner, id ID, fields []string) *Node {
	n := &Node{Owner: own, First: id, Last: id, bytes: packed.ListpackHeader}
	for i := 0; i < len(fields); i += 2 {
		name := strings.Clone(fields[i])
		n.Fields = append(n.Fields, name)
		n.bytes += packed.ListpackLen(name)
	}
	// Before them how many entries are there, how many are gone, how many fields
	// there are; behind them a zero.
	n.bytes += packedInt(1) + packedInt(0) + packedInt(int64(len(n.Fields))) + packedInt(0)
	return n
}

func packedInt(i int64) int { return packed.ListpackIntLen(i) + 1 }

// CopyFor copies a node for a new owner.
func (n *Node) CopyFor(own *cow.Owner) *Node {
	c := *n
	c.Owner, c.Entries = own, n.Entries.Clone()
	return &c
}

// Full tells whether an entry with these fields needs another node.
func (n *Node) Full(fields []string, limits NodeLimits) bool {
	size := 0
	for _, word := range fields {
		size += len(word)
	}
	return limits.exceededBy(n.Entries.Len()+n.gone+1, n.bytes+size)
}

// Add puts an entry behind the others; it is cloned.
func (n *Node) Add(id ID, fields []string) {
	text, size := n.pack(make([]byte, 0, 256), fields)
	// Before the fields and values: flags and the distance to the first id; behind them: how
	// many of them there are.
	size += packedInt(0) + packedInt(int64(id.Millis-n.First.Millis)) + packedInt(int64(id.Seq-n.First.Seq))
	n.bytes += size
	n.Last = id
	n.Entries.Append(id.Millis-n.First.Millis, id.Seq, text)
}

// ID returns the ID of an entry.
func (n *Node) ID(at int) ID {
	millis, seq := n.Entries.ID(at)
	return ID{n.First.Millis + millis, seq}
}

// pack appends the text of an entry, and returns the size that its fields and values have in Redis. The text
// begins with the number of fields, or with 0 if they are those of the node. The strings follow.
func (n *Node) pack(b []byte, fields []string) (text []byte, size int) {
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
		size += packed.ListpackLen(fields[i])
	}
	return b, size
}

func (n *Node) hasFieldsOf(fields []string) bool {
	if len(n.Fields) != len(fields)/2 {
		return false
	}
	for i, name := range n.Fields {
		if fields[2*i] != name {
			return false
		}
	}
	return true
}

// Search is the index of the first entry that is not before id.
func (n *Node) Search(id ID) int {
	return sort.Search(n.Entries.Len(), func(i int) bool { return !n.ID(i).Before(id) })
}

// FieldsAt are the fields and values of an entry.
func (n *Node) FieldsAt(at int) []string {
	r := packed.Reader{Text: n.Entries.Text(at)}
	count := int(r.Uint())
	same := count == 0
	if same {
		count = len(n.Fields)
	}
	fields := make([]string, 0, 2*count)
	for i := range count {
		if same {
			fields = append(fields, n.Fields[i], r.Next())
		} else {
			fields = append(fields, r.Next(), r.Next())
		}
	}
	return fields
}

// Take removes the entries [from, to).
func (n *Node) Take(from, to int) {
	n.Entries.Delete(from, to)
	n.gone += to - from
}
