package packed

// Strings is a Block of strings: a list, or a set in the order of insertion. Indexes must be in range.
type Strings struct{ Block }

// Strings views b as that.
func (b Block) Strings() Strings { return Strings{b} }

// offset accepts Len too.
func (s Strings) offset(i int) int {
	if i == s.Len() {
		return len(s.text)
	}
	offset := int(s.body)
	for range i {
		offset = skipString(s.text, offset)
	}
	return offset
}

// At returns string i.
func (s Strings) At(i int) string {
	r := Reader{s.text, s.offset(i)}
	return r.Next()
}

// Index returns the index of a string, or -1. No string of the block may exceed MaxWord.
func (s Strings) Index(word string) int {
	for i, from := 0, int(s.body); from < len(s.text); i++ {
		to := skipWord(s.text, from)
		if isWord(s.text, from, to, word) {
			return i
		}
		from = to
	}
	return -1
}

// Each visits [from, to) until f returns false.
func (s Strings) Each(from, to int, f func(v string) bool) {
	if from >= to {
		return
	}
	r := Reader{s.text, s.offset(from)}
	for i := from; i < to && f(r.Next()); i++ {
	}
}

// EachBack is Each from the end.
func (s Strings) EachBack(from, to int, f func(v string) bool) {
	s.eachBack(from, to, skipString, func(offset int) bool {
		r := Reader{s.text, offset}
		return f(r.Next())
	})
}

// Insert adds v before string i, or at the end if i is Len.
func (s Strings) Insert(i int, v string) Block {
	at := s.offset(i)
	return s.splice(at, at, AppendString(make([]byte, 0, recordSize), v), 1)
}

// Replace overwrites string i.
func (s Strings) Replace(i int, v string) (b Block, old string) {
	from := s.offset(i)
	r := Reader{s.text, from}
	old = r.Next()
	return s.splice(from, r.Offset, AppendString(make([]byte, 0, recordSize), v), 0), old
}

// Remove deletes string i.
func (s Strings) Remove(i int) (b Block, old string) {
	from := s.offset(i)
	r := Reader{s.text, from}
	old = r.Next()
	return s.splice(from, r.Offset, nil, -1), old
}

// Keep deletes all but [from, to).
func (s Strings) Keep(from, to int) Block {
	if from >= to {
		return s.rebuild(0)
	}
	return s.rebuild(to-from, s.text[s.offset(from):s.offset(to)])
}
