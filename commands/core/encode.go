package core

import (
	"encoding/binary"
	"errors"
	"slices"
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
	c, _, err := CutCommand(nil, b)
	if err != nil || c.Size != len(b) {
		return 0, nil, errBadCommand
	}
	return c.DB, c.Args, nil
}

// Command is a decoded command of the log.
type Command struct {
	DB   int
	Args []string
	Size int // the bytes of the encoding
}

// CutCommand decodes the command that b begins with, and appends its arguments to all.
func CutCommand(all []string, b []byte) (Command, []string, error) {
	db, at := uvarintAt(b, 0)
	count, at := uvarintAt(b, at)
	if at > len(b) || db >= store.Databases || count == 0 || count > uint64(len(b)-at) { // an argument takes a byte at least
		return Command{}, nil, errBadCommand
	}
	text, from := UnsafeString(b), len(all)
	for all = slices.Grow(all, int(count)); count > 0; count-- {
		var size uint64
		if at < len(b) && b[at] < 0x80 {
			size, at = uint64(b[at]), at+1
		} else {
			size, at = uvarintAt(b, at)
		}
		if at > len(b) || size > uint64(len(b)-at) {
			return Command{}, nil, errBadCommand
		}
		all, at = append(all, text[at:at+int(size)]), at+int(size)
	}
	return Command{int(db), slices.Clip(all[from:]), at}, all, nil
}

// uvarintAt returns a number and where it ends, which is beyond b if there is none.
func uvarintAt(b []byte, at int) (v uint64, end int) {
	v, n := binary.Uvarint(b[min(at, len(b)):])
	if n <= 0 {
		return 0, len(b) + 1
	}
	return v, at + n
}

// UnsafeString converts b without copying. b must never be written again, which
// holds for applied log entries and for a handler's finished output. The store
// clones the strings that it keeps.
func UnsafeString(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}
