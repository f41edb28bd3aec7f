// Package varint reads and writes messages made of unsigned varints and length-prefixed
// byte strings, as in log entries and requests between nodes.
package varint

import (
	"encoding/binary"
	"errors"
)

// ErrMalformed means that a message ended early or has an invalid field.
var ErrMalformed = errors.New("malformed message")

// AppendUints appends each number.
func AppendUints(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// AppendBytes appends b with its length.
func AppendBytes[T string | []byte](dst []byte, b T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// Reader consumes a message. After the first failure it returns zero values, so a caller can
// read all fields and check Err once.
type Reader struct {
	Rest []byte // not read yet
	Err  error  // nil or ErrMalformed
}

// Fail marks the message as malformed.
func (r *Reader) Fail() { r.Rest, r.Err = nil, ErrMalformed }

// More reports whether any bytes are left.
func (r *Reader) More() bool { return len(r.Rest) > 0 }

// Uint reads an unsigned varint.
func (r *Reader) Uint() uint64 {
	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Next reads n bytes, which alias the message.
func (r *Reader) Next(n uint64) (b []byte) {
	if n > uint64(len(r.Rest)) {
		r.Fail()
		return nil
	}
	b, r.Rest = r.Rest[:n:n], r.Rest[n:]
	return b
}

// Bytes reads what AppendBytes wrote. The result aliases the message.
func (r *Reader) Bytes() []byte { return r.Next(r.Uint()) }

// Text is Bytes as a string, which is a copy.
func (r *Reader) Text() string { return string(r.Bytes()) }
