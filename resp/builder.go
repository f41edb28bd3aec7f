package resp

import (
	"unsafe"

	"github.com/tidwall/redcon"
)

// encodedKind is a run of elements inside an aggregate: Int of them, encoded in Str for the Proto in Float.
const encodedKind Kind = 'E'

const (
	elementBytes = 64 // of a Reply
	headBytes    = 32 // more than an element takes on the wire besides its text
	maxChunk     = 64 << 10
	// sharedText is the length from which a Builder refers to a text instead of copying it.
	sharedText = 1 << 10
)

// An Allocator is told of memory before it is allocated, and with a negative size when it is dropped.
type Allocator interface{ Allocate(bytes int) }

// Builder collects the elements of an aggregate reply.
type Builder struct {
	memory   Allocator
	kind     Kind
	n        int
	expected int
	elems    []Reply

	encodes bool
	proto   Proto
	pair    byte   // see appendAggregateHead
	chunk   []byte // encoded elements that are not in elems yet
	flushed int    // the number of elements before those
	next    int    // the size of the next chunk
}

// NewBuilder starts an aggregate of a kind. expected is the number of elements, or 0 if that is unknown.
func NewBuilder(kind Kind, expected int, memory Allocator) Builder {
	return Builder{memory: memory, kind: kind, expected: expected}
}

// Encode makes an empty Builder encode its elements as they are added, so that they take little more
// memory than on the wire. The result's Elems are then opaque. It can be appended for p or, if p is
// Wire, for any protocol.
func (b *Builder) Encode(p Proto) {
	const usualElement = 16 // bytes
	_, _, b.pair = aggregateForm(b.kind, 0, p)
	b.encodes, b.proto, b.next, b.expected = true, p, min(maxChunk, 256+usualElement*b.expected), 0
}

// Len returns the number of elements added.
func (b *Builder) Len() int { return b.n }

// AddBulk adds a bulk string.
func (b *Builder) AddBulk(s string) {
	if !b.encodes || len(s) >= sharedText {
		b.addValue(Bulk(s))
		return
	}
	b.begin(headBytes + len(s))
	b.chunk = appendBulk(b.chunk, s)
}

// AddDouble adds a double.
func (b *Builder) AddDouble(f float64) {
	if !b.encodes {
		b.addValue(Double(f))
		return
	}
	b.begin(2 * headBytes)
	b.chunk = appendDouble(b.chunk, Double(f), b.proto)
}

// Add adds any element.
func (b *Builder) Add(r Reply) {
	values, text := r.Count()
	if !b.encodes || text >= values*elementBytes+sharedText {
		b.memory.Allocate((values - 1) * elementBytes)
		b.addValue(r)
		return
	}
	b.begin(values*headBytes + text)
	b.chunk = r.Append(b.chunk, b.proto)
}

// AddEntry adds an array of an ID and an array of bulk strings, the form of a stream entry. It keeps neither slice.
func (b *Builder) AddEntry(id []byte, fields []string) {
	text := len(id)
	for _, field := range fields {
		text += len(field)
	}
	if !b.encodes || text >= len(fields)*elementBytes+sharedText {
		b.memory.Allocate((2+len(fields))*elementBytes + len(id))
		values := make([]Reply, 2+len(fields))
		values[0], values[1] = Bulk(string(id)), Array(values[2:]...)
		for i, field := range fields {
			values[2+i] = Bulk(field)
		}
		b.addValue(Array(values[:2:2]...))
		return
	}
	b.begin((2+len(fields))*headBytes/2 + text)
	b.chunk = redcon.AppendArray(redcon.AppendBulk(append(b.chunk, "*2\r\n"...), id), len(fields))
	for _, field := range fields {
		b.chunk = appendBulk(b.chunk, field)
	}
}

// Reply returns the aggregate.
func (b *Builder) Reply() Reply {
	b.flush()
	return Reply{Kind: b.kind, Elems: b.elems}
}

// begin makes room for an encoded element of at most size bytes.
func (b *Builder) begin(size int) {
	if cap(b.chunk)-len(b.chunk) < size {
		b.flush()
		size = max(size, b.next)
		b.memory.Allocate(size)
		b.chunk, b.next = make([]byte, 0, size), min(maxChunk, 2*size)
	}
	if b.pair != 0 && b.n%2 == 0 {
		b.chunk = append(b.chunk, b.pair, '2', '\r', '\n')
	}
	b.n++
}

func (b *Builder) flush() {
	if len(b.chunk) > 0 {
		b.push(Reply{Kind: encodedKind, Int: int64(b.n - b.flushed), Float: float64(b.proto), Str: unsafe.String(&b.chunk[0], len(b.chunk))})
		b.chunk, b.flushed = b.chunk[len(b.chunk):], b.n
	}
}

func (b *Builder) addValue(r Reply) {
	b.flush()
	b.push(r)
	b.n++
	b.flushed = b.n
}

// push grows elems by a rule of its own, because that of append may differ between replicas.
func (b *Builder) push(r Reply) {
	if n := len(b.elems); n == cap(b.elems) {
		size := max(b.expected, n+n/2+2)
		b.memory.Allocate(size * elementBytes)
		b.elems = append(make([]Reply, 0, size), b.elems...)
		b.memory.Allocate(-n * elementBytes)
	}
	b.elems = append(b.elems, r)
}

// appendBulk has a shortcut for short strings, which are most of a collection's.
func appendBulk(dst []byte, s string) []byte {
	switch n := len(s); {
	case n < 10:
		dst = append(dst, '$', byte('0'+n), '\r', '\n')
	case n < 100:
		dst = append(dst, '$', byte('0'+n/10), byte('0'+n%10), '\r', '\n')
	default:
		return redcon.AppendBulkString(dst, s)
	}
	return append(append(dst, s...), '\r', '\n')
}

// Count returns how many Reply values r consists of, and the bytes of their texts.
func (r *Reply) Count() (values, text int) {
	values, text = 1, len(r.Str)
	for i := range r.Elems {
		v, t := r.Elems[i].Count()
		values, text = values+v, text+t
	}
	return values, text
}

// appendEncoded appends a run of elements.
func appendEncoded(dst []byte, r Reply, p Proto) []byte {
	switch Proto(r.Float) {
	case p:
		return append(dst, r.Str...)
	case Wire:
		return transcodeTokens(dst, unsafe.Slice(unsafe.StringData(r.Str), len(r.Str)), p, false)
	}
	panic("resp: a reply was built for another protocol")
}

// width returns how many elements of its aggregate r stands for.
func (r *Reply) width() int {
	if r.Kind == encodedKind {
		return int(r.Int)
	}
	return 1
}
