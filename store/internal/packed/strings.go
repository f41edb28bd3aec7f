package packed

// Strings is a Block of distinct strings in the order of insertion. None may exceed MaxWord.
type Strings struct{ Block }

// Strings views b as that.
func (b Block) Strings() Strings { return Strings{b} }

// find returns the bytes of a string, or the empty range at the end.
func (s Strings) find(word string) (from, to int) {
	for from = int(s.body); from < len(s.text); from = to {
		to = skipWord(s.text, from)
		if isWord(s.text, from, to, word) {
			return from, to
		}
	}
	return from, from
}

// Has reports whether a string is in the block.
func (s Strings) Has(word string) bool {
	from, to := s.find(word)
	return from < to
}

// At returns string i, which must be in range.
func (s Strings) At(i int) string {
	r := Reader{s.text, int(s.body)}
	for range i {
		r.Offset = skipWord(s.text, r.Offset)
	}
	return s.stable(r.Next())
}

// Each visits all strings until f returns false.
func (s Strings) Each(f func(word string) bool) {
	for r := (Reader{Text: s.stable(s.text[s.body:])}); r.More() && f(r.Next()); {
	}
}

// Append adds a string that is not in the block.
func (s Strings) Append(word string) Block {
	return s.splice(len(s.text), len(s.text), AppendString(make([]byte, 0, recordSize), word), 1)
}

// Remove deletes a string, if it exists.
func (s Strings) Remove(word string) (b Block, removed bool) {
	from, to := s.find(word)
	if from == to {
		return s.Block, false
	}
	return s.splice(from, to, nil, -1), true
}
