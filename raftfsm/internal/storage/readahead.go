package storage

import (
	"io"
	"sync"
)

// readAheadSize is the size of the buffer.
const readAheadSize = 256 << 10

// readAhead buffers mostly sequential reads of an unchanging file. On open, raft-wal issues an
// eight-byte read for every entry of its last segment.
type readAhead struct {
	file io.ReaderAt

	mu sync.Mutex // guards all below
	at int64      // file offset of b
	b  []byte
}

// ReadAt implements io.ReaderAt.
func (r *readAhead) ReadAt(b []byte, at int64) (int, error) {
	if len(b) > readAheadSize {
		return r.file.ReadAt(b, at)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if at < r.at || at+int64(len(b)) > r.at+int64(len(r.b)) {
		if cap(r.b) == 0 {
			r.b = make([]byte, readAheadSize)
		}
		n, err := r.file.ReadAt(r.b[:readAheadSize], at)
		r.at, r.b = at, r.b[:n]
		if err != nil && err != io.EOF {
			return 0, err
		}
	}
	n := copy(b, r.b[at-r.at:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}
