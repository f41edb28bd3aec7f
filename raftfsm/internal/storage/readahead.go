package storage

import (
	"io"
	"sync"
)

// readAheadSize is how much a readAhead takes from the disk at once.
const readAheadSize = 256 << 10

// readAhead reads a file that does not change, mostly from its beginning to its end. When
// raft-wal opens a log it looks at each entry with a read of eight bytes, and there may be
// hundreds of thousands.
type readAhead struct {
	file io.ReaderAt

	mu sync.Mutex // guards all below
	at int64      // where in the file b is from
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
