package codec

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"unsafe"

	"github.com/cespare/xxhash/v2"
)

// ErrBadSnapshot says that the input is not a whole, sound snapshot of
// a known version. Errors of the reader itself are wrapped beside it.
var ErrBadSnapshot = errors.New("store: bad snapshot")

// Decoder reads the primitives of a snapshot and hashes them. The bytes may be
// anything: a buffer grows only as its bytes come. The first error
// stays, and what is read after it is zero.
type Decoder struct {
	N   int64 // bytes read
	Err error // wraps ErrBadSnapshot

	r       byteReader
	sum     xxhash.Digest
	pending []byte   // bytes that are read but not hashed yet
	buf     []byte   // the last string
	copy    *Encoder // if set, it receives the bytes that are hashed
}

type byteReader interface {
	io.Reader
	io.ByteReader
}

const decoderPiece = 64 << 10

// Init makes a zero Decoder read from r. It may read ahead unless r is an io.ByteReader.
func (d *Decoder) Init(r io.Reader) {
	d.sum.Reset()
	var ok bool
	if d.r, ok = r.(byteReader); !ok {
		d.r = bufio.NewReaderSize(r, decoderPiece)
	}
}

// Fail records an error, unless there is one already.
func (d *Decoder) Fail(err error) {
	if d.Err == nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		d.Err = fmt.Errorf("%w: at byte %d: %w", ErrBadSnapshot, d.N, err)
	}
}

// Demand fails with a text when what must hold does not.
func (d *Decoder) Demand(holds bool, text string) {
	if !holds && d.Err == nil {
		d.Fail(errors.New(text))
	}
}

// ReadByte makes the Decoder an io.ByteReader for the varints.
func (d *Decoder) ReadByte() (byte, error) {
	if d.Err != nil {
		return 0, d.Err
	}
	b, err := d.r.ReadByte()
	if err != nil {
		return 0, err
	}
	d.N++
	d.pending = append(d.pending, b)
	if len(d.pending) >= decoderPiece {
		d.settle()
	}
	return b, nil
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	b, err := d.ReadByte()
	if err != nil {
		d.Fail(err)
	}
	return b
}

// Bool reads 1 or 0.
func (d *Decoder) Bool() bool {
	b := d.Byte()
	d.Demand(b <= 1, "not a boolean")
	return b == 1
}

// Uint reads a varint.
func (d *Decoder) Uint() uint64 {
	u, err := binary.ReadUvarint(d)
	if err != nil {
		d.Fail(err)
		return 0
	}
	return u
}

// Int reads a zigzag varint.
func (d *Decoder) Int() int64 {
	i, err := binary.ReadVarint(d)
	if err != nil {
		d.Fail(err)
		return 0
	}
	return i
}

// Float reads a number other than NaN.
func (d *Decoder) Float() float64 {
	b := d.Bytes(8)
	if d.Err != nil {
		return 0
	}
	f := math.Float64frombits(binary.LittleEndian.Uint64(b))
	d.Demand(f == f, "score is not a number")
	return f
}

// Bytes reads n bytes, which hold until the next call.
func (d *Decoder) Bytes(n uint64) []byte {
	d.buf = d.buf[:0]
	d.More(n)
	return d.buf
}

// More reads n bytes behind those of Bytes, piece by piece as they come.
func (d *Decoder) More(n uint64) {
	d.Demand(n <= math.MaxInt/2, "string too long")
	for n > 0 && d.Err == nil {
		start, piece := len(d.buf), int(min(n, decoderPiece))
		if start+piece > cap(d.buf) {
			d.grow(start+piece, start+int(n))
		}
		d.buf = d.buf[:start+piece]
		got, err := io.ReadFull(d.r, d.buf[start:])
		d.N += int64(got)
		if err != nil {
			d.Fail(err)
			return
		}
		if d.pending = append(d.pending, d.buf[start:]...); len(d.pending) >= decoderPiece {
			d.settle()
		}
		n -= uint64(got)
	}
}

// grow makes buf hold at least needed bytes. Its steps end at exactly final, and leave little garbage.
func (d *Decoder) grow(needed, final int) {
	const factor = 8
	size := final
	for size/factor >= needed {
		size /= factor
	}
	d.buf = append(make([]byte, 0, size), d.buf...)
}

// Text returns what Bytes and More have read. A long one takes the buffer along, instead of being copied.
func (d *Decoder) Text() string {
	if len(d.buf) <= decoderPiece {
		return string(d.buf)
	}
	text := unsafe.String(&d.buf[0], len(d.buf))
	d.buf = nil
	return text
}

// String reads a length and the bytes.
func (d *Decoder) String() string {
	d.Bytes(d.Uint())
	if d.Err != nil {
		return ""
	}
	return d.Text()
}

// settle hashes what is pending.
func (d *Decoder) settle() {
	d.sum.Write(d.pending)
	if d.copy != nil {
		d.copy.Buf = append(d.copy.Buf, d.pending...)
		d.copy.Spill()
		if d.copy.Err != nil {
			d.Fail(d.copy.Err)
		}
	}
	d.pending = d.pending[:0]
}

// hash is the hash of everything so far.
func (d *Decoder) hash() uint64 {
	d.settle()
	return d.sum.Sum64()
}

// Size reads a number that is no larger than what one string may hold.
func (d *Decoder) Size() int {
	const most = 1 << 40
	n := d.Uint()
	d.Demand(n <= most, "size out of range")
	return int(min(n, most))
}

// Trailer reads what Encoder.Trailer has written, and fails unless it is the hash of all before.
func (d *Decoder) Trailer() {
	sum := d.hash()
	trailer := d.Bytes(8)
	d.Demand(d.Err != nil || binary.LittleEndian.Uint64(trailer) == sum, "checksum is wrong")
}

// CopyTo sends all that is read from now on to an Encoder too, until CopyTo(nil).
func (d *Decoder) CopyTo(out *Encoder) {
	d.settle()
	d.copy = out
}
