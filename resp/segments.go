package resp

import "bytes"

// segments holds bytes in pieces, so that a long command need not be moved to grow.
type segments struct {
	list [][]byte
	size int // bytes in list
}

// push appends b itself, not a copy.
func (s *segments) push(b []byte) {
	if len(b) > 0 {
		s.list = append(s.list, b)
		s.size += len(b)
	}
}

// copyIn appends a copy. Small pieces share an allocation, which is never much
// larger than what there is already.
func (s *segments) copyIn(b []byte) {
	if n := len(s.list); n > 0 {
		last := s.list[n-1]
		k := min(len(b), cap(last)-len(last))
		s.list[n-1] = append(last, b[:k]...)
		s.size += k
		b = b[k:]
	}
	if len(b) > 0 {
		piece := make([]byte, 0, max(len(b), min(s.size, readSize)))
		s.push(append(piece, b...))
	}
}

// take moves everything from other to the end of s.
func (s *segments) take(other *segments) {
	if other.size > 0 {
		s.list = append(s.list, other.list...)
		s.size += other.size
		*other = segments{}
	}
}

// join empties s and returns a copy of its bytes.
func (s *segments) join() []byte {
	const keep = 16
	all := bytes.Join(s.list, nil)
	clear(s.list)
	s.list, s.size = s.list[:0], 0
	if cap(s.list) > keep {
		s.list = nil
	}
	return all
}
