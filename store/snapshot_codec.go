package store

import (
	"io"

	"coordd/store/codec"
	"coordd/store/stream"
)

// encoder writes a snapshot, a chunk of a slot move or a copy of a key.
type encoder struct {
	codec.Encoder
	version uint64 // the snapshot format
}

func newEncoder(w io.Writer) *encoder {
	e := &encoder{}
	e.Init(w)
	return e
}

// item writes an element of a list. With tagged, that is the length of its tag, and one string of both.
func (e *encoder) item(item Item, tagged bool) {
	if tagged {
		e.Uint(uint64(len(item.Tag)))
	}
	e.Uint(uint64(len(item.Tag) + len(item.Value)))
	e.Buf = append(e.Buf, item.Tag...)
	e.Text(item.Value)
}

// decoder reads what an encoder has written.
type decoder struct {
	codec.Decoder
	version uint64 // the snapshot format
	staged  bool   // values may be half edited; see Mover.Load
	partial PartialSnapshot
}

func newDecoder(r io.Reader) *decoder {
	d := &decoder{}
	if p, ok := r.(PartialSnapshot); ok {
		d.partial, r = p, p.Reader
	}
	d.Init(r)
	return d
}

// times runs f n times, but no more after an error. A collection is never empty.
func (d *decoder) times(n uint64, f func()) {
	d.Demand(n > 0 || d.staged, "empty collection")
	for ; n > 0 && d.Err == nil; n-- {
		f()
	}
}

func (e *encoder) id(id stream.ID) { id.Encode(&e.Encoder) }
