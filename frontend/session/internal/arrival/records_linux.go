package arrival

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
)

// recordReader returns at most one TLS record per read. crypto/tls would buffer further
// records where peek cannot see them.
type recordReader struct {
	buffered atomic.Bool // rest is not empty; the only field for other goroutines
	rest     []byte
	header   [5]byte // type, version and length of the current record
	filled   int     // bytes of header
	body     int     // bytes that remain of the record's body
}

func (r *recordReader) read(p []byte, source func([]byte) (int, error)) (n int, err error) {
	if len(r.rest) > 0 {
		n = r.advance(r.rest[:min(len(p), len(r.rest))])
		r.rest = r.rest[copy(p, r.rest[:n]):]
	} else {
		var got int
		got, err = source(p)
		n = r.advance(p[:got])
		r.rest = bytes.Clone(p[n:got])
	}
	if len(r.rest) == 0 {
		r.rest = nil
	}
	r.buffered.Store(r.rest != nil)
	return n, err
}

// advance consumes the bytes of b that belong to the current record and returns their count.
func (r *recordReader) advance(b []byte) int {
	head := copy(r.header[r.filled:], b)
	if r.filled += head; r.filled < len(r.header) {
		return head
	}
	if head > 0 {
		r.body = int(binary.BigEndian.Uint16(r.header[3:]))
	}
	body := min(r.body, len(b)-head)
	if r.body -= body; r.body == 0 {
		r.filled = 0
	}
	return head + body
}
