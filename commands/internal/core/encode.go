package core

import (
	"encoding/binary"
	"errors"
	"strings"
	"unsafe"

	"coordd/internal/varint"
	"coordd/store"
)

// The encoding of a command in a log entry:
//
//	uvarint  database
//	uvarint  number of arguments, including the name
//	each     uvarint length, then the bytes
//
// It is stored on disk and read by other versions, so a change needs a new entry
// version.

var errBadCommand = errors.New("commands: a command of the log does not decode")

// EncodeCommand appends the log form of one command to dst.
func EncodeCommand(dst []byte, db int, args []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(db))
	dst = binary.AppendUvarint(dst, uint64(len(args)))
	for _, a := range args {
		dst = varint.AppendBytes(dst, a)
	}
	return dst
}

// DecodeCommand is the inverse of EncodeCommand. The arguments alias b, which must
// not change while they are in use. It fails unless b is exactly one command.
func DecodeCommand(b []byte) (db int, args []string, err error) {
	return DecodeCommandInto(nil, b)
}

// DecodeCommandInto is DecodeCommand with a reusable slice.
func DecodeCommandInto(into []string, b []byte) (db int, args []string, err error) {
	r := varint.Reader{Rest: b}
	head, count := r.Uint(), r.Uint()
	if head >= store.Databases || count == 0 || count > uint64(len(r.Rest)) { // an argument takes a byte at least
		return 0, nil, errBadCommand
	}
	for args = into[:0]; count > 0 && r.Err == nil; count-- {
		args = append(args, UnsafeString(r.Bytes()))
	}
	if r.Err != nil || r.More() {
		return 0, nil, errBadCommand
	}
	return int(head), args, nil
}

// UnsafeString converts b without copying. b must never be written again, which
// holds for applied log entries and for a handler's finished output. The store
// clones the strings that it keeps.
func UnsafeString(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// FirstArgument is what follows the name in an encoded command that is not internal.
func FirstArgument(cmd []byte) (db int, arg string, ok bool) {
	r := varint.Reader{Rest: cmd}
	head, count, name, first := r.Uint(), r.Uint(), r.Bytes(), r.Bytes()
	if r.Err != nil || head >= store.Databases || count < 2 || strings.HasPrefix(UnsafeString(name), "coordd.") {
		return 0, "", false
	}
	return int(head), UnsafeString(first), true
}
