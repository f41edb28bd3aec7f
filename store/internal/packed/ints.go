package packed

// Ints is a Block of distinct integers in ascending order.
type Ints struct{ Block }

// Ints views b as that.
func (b Block) Ints() Ints { return Ints{b} }

// find returns the bytes of v, or the empty range where it belongs.
func (s Ints) find(v int64) (from, to int) {
	for r := s.reader(); r.More(); {
		from = r.Offset
		if at := r.Int(); at == v {
			return from, r.Offset
		} else if at > v {
			return from, from
		}
	}
	return len(s.text), len(s.text)
}

// Has reports whether v is in the block.
func (s Ints) Has(v int64) bool {
	from, to := s.find(v)
	return from < to
}

// At returns integer i, which must be in range.
func (s Ints) At(i int) int64 {
	r := s.reader()
	for range i {
		r.Offset = skipNumber(s.text, r.Offset)
	}
	return r.Int()
}

// Each visits all integers until f returns false.
func (s Ints) Each(f func(v int64) bool) {
	for r := s.reader(); r.More() && f(r.Int()); {
	}
}

// Add inserts v, unless it exists.
func (s Ints) Add(v int64) (b Block, added bool) {
	from, to := s.find(v)
	if from < to {
		return s.Block, false
	}
	return s.splice(from, to, AppendInt(make([]byte, 0, maxFraming), v), 1), true
}

// Remove deletes v, if it exists.
func (s Ints) Remove(v int64) (b Block, removed bool) {
	from, to := s.find(v)
	if from == to {
		return s.Block, false
	}
	return s.splice(from, to, nil, -1), true
}
