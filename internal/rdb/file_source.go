package rdb

import (
	"io"
	"slices"
	"unsafe"
)

// fileBuffer is the unit in which files are read and written, in bytes.
const fileBuffer = 64 << 10

// source feeds a reader from a file. Decoded strings alias its windows, so a window is
// never reused.
type source struct {
	in     io.Reader
	window []byte // reader.rest is its unread end
	offset int64  // of the window in the file
	sum    uint64 // checksum of everything before the window
	err    error  // why refill failed
}

// refill reads until n bytes are available. The window grows only as data arrives, so a
// false length allocates in proportion to the input.
func (r *reader) refill(n uint64) bool {
	s := r.src
	if s == nil || r.fault {
		return false
	}
	s.offset, s.sum = r.offset(), r.checksum()
	buf := s.window[len(s.window)-len(r.rest):]
	for uint64(len(buf)) < n && s.err == nil {
		if len(buf) == cap(buf) {
			buf = slices.Grow(buf, fileBuffer+int(min(uint64(len(buf)), n-uint64(len(buf)))))
		}
		var got int
		got, s.err = s.in.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+got]
	}
	s.window, r.rest = buf, unsafe.String(unsafe.SliceData(buf), len(buf))
	if s.err == io.EOF && uint64(len(buf)) >= n {
		s.err = nil // it came with the last bytes
	}
	return s.err == nil
}

// offset returns how many bytes of the file have been decoded.
func (r *reader) offset() int64 { return r.src.offset + int64(len(r.src.window)-len(r.rest)) }

// checksum returns the checksum of the file up to offset.
func (r *reader) checksum() uint64 {
	return extendChecksum(r.src.sum, r.src.window[:len(r.src.window)-len(r.rest)])
}
