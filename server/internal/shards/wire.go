package shards

import (
	"encoding/binary"
	"errors"
)

// Messages between nodes consist of uvarints and length-prefixed byte strings.

var errMalformed = errors.New("malformed message from another node")

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendFields[T string | []byte](b []byte, fields ...T) []byte {
	for _, f := range fields {
		b = append(binary.AppendUvarint(b, uint64(len(f))), f...)
	}
	return b
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// reader returns zero values after its first error.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) more() bool { return len(r.rest) > 0 }

func (r *reader) fail() { r.rest, r.err = nil, errMalformed }

func (r *reader) number() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) flag() bool { return r.number() != 0 }

func (r *reader) field() (f []byte) {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	f, r.rest = r.rest[:n:n], r.rest[n:]
	return f
}

func (r *reader) text() string { return string(r.field()) }
