package resp

import "bytes"

// segments holds bytes in pieces, so that a long command need not be moved to grow.
type segments struct {
	list [][]byte
	size int  // bytes in list
	own  bool // the first piece was made by expect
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

// expect prepares for n more bytes. If they are most of the whole, it moves everything into one
// piece with room for them and a few short arguments, which join need not copy.
func (s *segments) expect(n int) {
	const spare = 1 << 10
	if n < max(s.size, readSize) || s.own && cap(s.list[0]) >= s.size+n {
		return
	}
	all := make([]byte, 0, s.size+n+spare)
	for _, piece := range s.list {
		all = append(all, piece...)
	}
	s.list, s.own = [][]byte{all}, true
}

// take moves everything from other to the end of s.
func (s *segments) take(other *segments) {
	if other.size > 0 {
		s.list = append(s.list, other.list...)
		s.size += other.size
		*other = segments{}
	}
}

// join empties s and returns its bytes, which nobody else has.
func (s *segments) join() []byte {
	const keep = 16
	var all []byte
	if s.own && len(s.list) == 1 {
		all = s.list[0]
	} else {
		all = bytes.Join(s.list, nil)
	}
	clear(s.list)
	s.list, s.size, s.own = s.list[:0], 0, false
	if cap(s.list) > keep {
		s.list = nil
	}
	return all
}
