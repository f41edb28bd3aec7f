// Package codec writes and reads the primitives of the store's snapshots, slot moves and copies of keys:
// varints, floats and strings with their length. Both sides keep a hash of all bytes so far.
package codec

import (
	"encoding/binary"
	"io"
	"math"

	"github.com/cespare/xxhash/v2"
)

// Encoder writes the primitives of a snapshot and hashes them. The first error
// of the writer stays, and the rest is dropped.
type Encoder struct {
	Buf []byte // bytes that are not written yet. A caller may append to it, and then calls Spill.
	N   int64  // bytes handed to the writer
	Err error

	w   io.Writer
	sum xxhash.Digest
}

// BufferSize is how many bytes are gathered before they are written.
const BufferSize = 64 << 10

// Init makes a zero Encoder write to w.
func (e *Encoder) Init(w io.Writer) {
	e.w = w
	e.sum.Reset()
}

// Flush writes Buf.
func (e *Encoder) Flush() {
	e.sum.Write(e.Buf)
	if e.Err == nil {
		var n int
		n, e.Err = e.w.Write(e.Buf)
		e.N += int64(n)
	}
	e.Buf = e.Buf[:0]
}

// Spill writes Buf if it is full.
func (e *Encoder) Spill() {
	if len(e.Buf) >= BufferSize {
		e.Flush()
	}
}

// Byte writes one byte.
func (e *Encoder) Byte(b byte) {
	e.Buf = append(e.Buf, b)
	e.Spill()
}

// Bool writes 1 or 0.
func (e *Encoder) Bool(b bool) {
	if b {
		e.Byte(1)
	} else {
		e.Byte(0)
	}
}

// Uint writes a varint.
func (e *Encoder) Uint(u uint64) {
	e.Buf = binary.AppendUvarint(e.Buf, u)
	e.Spill()
}

// Int writes a zigzag varint.
func (e *Encoder) Int(i int64) {
	e.Buf = binary.AppendVarint(e.Buf, i)
	e.Spill()
}

// Float writes eight bytes.
func (e *Encoder) Float(f float64) {
	e.Buf = binary.LittleEndian.AppendUint64(e.Buf, math.Float64bits(f))
	e.Spill()
}

// String writes a length and the bytes.
func (e *Encoder) String(s string) {
	e.Uint(uint64(len(s)))
	e.Text(s)
}

// Text writes a string without its length. It works piecewise, so that the buffer stays small beside a large value.
func (e *Encoder) Text(s string) {
	for len(s) > BufferSize {
		e.Buf = append(e.Buf, s[:BufferSize]...)
		s = s[BufferSize:]
		e.Flush()
	}
	e.Buf = append(e.Buf, s...)
	e.Spill()
}

// Hash is the hash of everything so far.
func (e *Encoder) Hash() uint64 {
	e.Flush()
	return e.sum.Sum64()
}

// Trailer closes a snapshot with the hash of all before.
func (e *Encoder) Trailer() {
	e.Buf = binary.LittleEndian.AppendUint64(e.Buf, e.Hash())
	e.Flush()
}

// Ints writes each value with Int.
func (e *Encoder) Ints(values ...int64) {
	for _, v := range values {
		e.Int(v)
	}
}
