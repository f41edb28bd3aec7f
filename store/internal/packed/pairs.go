package packed

// Pairs is a Block of names with values, in the order that the caller gives them. No name may exceed MaxWord.
type Pairs struct{ Block }

// Pairs views b as that.
func (b Block) Pairs() Pairs { return Pairs{b} }

func skipPair(text string, offset int) int { return skipString(text, skipWord(text, offset)) }

// find returns the index of a name, or -1, and the offsets of its record and its value.
func (p Pairs) find(name string) (i, record, value int) {
	for record = int(p.body); record < len(p.text); i++ {
		value = skipWord(p.text, record)
		if isWord(p.text, record, value, name) {
			return i, record, value
		}
		record = skipString(p.text, value)
	}
	return -1, record, record
}

// Index returns the index of a name, or -1.
func (p Pairs) Index(name string) int {
	i, _, _ := p.find(name)
	return i
}

// Get returns the value of a name.
func (p Pairs) Get(name string) (value string, ok bool) {
	i, _, at := p.find(name)
	if i < 0 {
		return "", false
	}
	r := Reader{p.text, at}
	return p.stable(r.Next()), true
}

// At returns pair i, which must be in range.
func (p Pairs) At(i int) (name, value string) {
	start := int(p.body)
	for range i {
		start = skipPair(p.text, start)
	}
	r := Reader{Text: p.stable(p.text[start:skipPair(p.text, start)])}
	return r.Next(), r.Next()
}

// Indexer returns an At that takes constant time, for the pairs that the block has now.
func (p Pairs) Indexer() func(i int) (name, value string) {
	records := p.stable(p.text[p.body:])
	offsets := appendOffsets(make([]uint16, 0, p.Len()), records, skipPair)
	return func(i int) (name, value string) {
		r := Reader{records, int(offsets[i])}
		return r.Next(), r.Next()
	}
}

// Each visits all pairs until f returns false.
func (p Pairs) Each(f func(name, value string) bool) {
	for r := (Reader{Text: p.stable(p.text[p.body:])}); r.More() && f(r.Next(), r.Next()); {
	}
}

// Put sets the value of a name. A new name goes before the first one that it precedes, or last if precedes is nil.
// That function must not keep its arguments.
func (p Pairs) Put(name, value string, precedes func(name, other string) bool) (b Block, added bool) {
	record := make([]byte, 0, recordSize)
	i, _, at := p.find(name)
	if i >= 0 {
		return p.splice(at, skipString(p.text, at), AppendString(record, value), 0), false
	}
	if precedes != nil {
		at = int(p.body)
		for at < len(p.text) && !precedes(name, p.text[at+1:skipWord(p.text, at)]) {
			at = skipPair(p.text, at)
		}
	}
	return p.splice(at, at, AppendString(AppendString(record, name), value), 1), true
}

// Remove deletes a name, if it exists.
func (p Pairs) Remove(name string) (b Block, removed bool) {
	i, record, value := p.find(name)
	if i < 0 {
		return p.Block, false
	}
	return p.splice(record, skipString(p.text, value), nil, -1), true
}
