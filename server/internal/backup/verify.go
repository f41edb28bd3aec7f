package backup

import (
	"errors"
	"fmt"
	"io"
	"iter"
)

// writeVerified passes the file that produce writes to w, and fails unless Check accepts it.
// The two run in turns, so a producer that paces itself also paces the check.
func writeVerified(w io.Writer, produce func(io.Writer) error) error {
	var failure error
	next, stop := iter.Pull(func(yield func([]byte) bool) {
		failure = produce(io.MultiWriter(yieldWriter(yield), w))
	})
	defer stop()
	_, err := Check(&pullReader{next: next})
	if err != nil && failure == nil {
		return fmt.Errorf("the backup could not be restored: %w", err)
	}
	return failure
}

type yieldWriter func([]byte) bool

// Write implements io.Writer.
func (yield yieldWriter) Write(p []byte) (int, error) {
	if !yield(p) {
		return 0, errors.New("the check has failed")
	}
	return len(p), nil
}

type pullReader struct {
	next   func() ([]byte, bool)
	unread []byte
}

// Read implements io.Reader.
func (r *pullReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		var more bool
		if r.unread, more = r.next(); !more {
			return 0, io.EOF
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}
