package core

import (
	"encoding/binary"
	"errors"
	"unsafe"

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
		dst = binary.AppendUvarint(dst, uint64(len(a)))
		dst = append(dst, a...)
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
	head, b, ok := cutUvarint(b)
	if !ok || head >= store.Databases {
		return 0, nil, errBadCommand
	}
	count, b, ok := cutUvarint(b)
	if !ok || count == 0 || count > uint64(len(b)) { // an argument takes a byte at least
		return 0, nil, errBadCommand
	}
	args = into[:0]
	for range count {
		var size uint64
		size, b, ok = cutUvarint(b)
		if !ok || size > uint64(len(b)) {
			return 0, nil, errBadCommand
		}
		args = append(args, UnsafeString(b[:size]))
		b = b[size:]
	}
	if len(b) != 0 {
		return 0, nil, errBadCommand
	}
	return int(head), args, nil
}

func cutUvarint(b []byte) (v uint64, rest []byte, ok bool) {
	v, n := binary.Uvarint(b)
	if n <= 0 {
		return 0, nil, false
	}
	return v, b[n:], true
}

// UnsafeString converts b without copying. b must never be written again, which
// holds for applied log entries and for a handler's finished output. The store
// clones the strings that it keeps.
func UnsafeString(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// FirstArgument is what follows the name in an encoded command.
func FirstArgument(cmd []byte) (db int, arg string, ok bool) {
	head, b, ok := cutUvarint(cmd)
	if !ok || head >= store.Databases {
		return 0, "", false
	}
	count, b, ok := cutUvarint(b)
	if !ok || count < 2 {
		return 0, "", false
	}
	for range 2 {
		var size uint64
		size, b, ok = cutUvarint(b)
		if !ok || size > uint64(len(b)) {
			return 0, "", false
		}
		arg, b = UnsafeString(b[:size]), b[size:]
	}
	return int(head), arg, true
}
