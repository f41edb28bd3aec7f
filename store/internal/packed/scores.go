package packed

import "sort"

// Scores is a Block of members with scores, ordered by score and then by member. No member may
// exceed MaxWord. Ranks must be in range.
type Scores struct{ Block }

// Scores views b as that.
func (b Block) Scores() Scores { return Scores{b} }

func skipScored(text string, offset int) int { return skipNumber(text, skipWord(text, offset)) }

// find returns the rank of a member, or -1, and the bytes of its record.
func (s Scores) find(m string) (rank, from, to int) {
	for from = int(s.body); from < len(s.text); rank++ {
		score := skipWord(s.text, from)
		to = skipNumber(s.text, score)
		if isWord(s.text, from, score, m) {
			return rank, from, to
		}
		from = to
	}
	return -1, from, from
}

// Find returns the rank and score of a member. The rank is -1 if it is absent.
func (s Scores) Find(m string) (rank int, score float64) {
	rank, from, _ := s.find(m)
	if rank >= 0 {
		r := Reader{s.text, skipWord(s.text, from)}
		score = r.Float()
	}
	return rank, score
}

func (s Scores) readerAt(rank int) Reader {
	r := s.reader()
	for range rank {
		r.Offset = skipScored(s.text, r.Offset)
	}
	return r
}

// At returns the member at a rank.
func (s Scores) At(rank int) (m string, score float64) {
	r := s.readerAt(rank)
	return r.Next(), r.Float()
}

// Each visits the ranks [from, to) until f returns false.
func (s Scores) Each(from, to int, f func(m string, score float64) bool) {
	if from >= to {
		return
	}
	r := s.readerAt(from)
	for i := from; i < to && f(r.Next(), r.Float()); i++ {
	}
}

// EachBack is Each from the end.
func (s Scores) EachBack(from, to int, f func(m string, score float64) bool) {
	s.eachBack(from, to, skipScored, func(offset int) bool {
		r := Reader{s.text, offset}
		return f(r.Next(), r.Float())
	})
}

// Search returns the first rank for which before is false, or Len. It must be true only before that.
func (s Scores) Search(before func(m string, score float64) bool) int {
	offsets := s.offsets(make([]uint16, 0, usualRecords), s.Len(), skipScored)
	return sort.Search(len(offsets), func(rank int) bool {
		r := Reader{s.text, int(offsets[rank])}
		return !before(r.Next(), r.Float())
	})
}

// Put adds a member, or moves it to a new score.
func (s Scores) Put(m string, score float64) Block {
	record := AppendFloat(AppendString(make([]byte, 0, recordSize), m), score)
	at := s.insertionOffset(m, score)
	switch rank, from, to := s.find(m); {
	case rank < 0:
		return s.splice(at, at, record, 1)
	case at <= from:
		return s.rebuild(s.Len(), s.text[s.body:at], asString(record), s.text[at:from], s.text[to:])
	default:
		return s.rebuild(s.Len(), s.text[s.body:from], s.text[to:at], asString(record), s.text[at:])
	}
}

func (s Scores) insertionOffset(m string, score float64) int {
	for r := s.reader(); r.More(); {
		from, to := r.Offset, skipWord(s.text, r.Offset)
		r.Offset = to
		if at := r.Float(); at > score || at == score && s.text[from+1:to] >= m {
			return from
		}
	}
	return len(s.text)
}

// Remove deletes the ranks [from, to).
func (s Scores) Remove(from, to int) Block {
	start := s.readerAt(from).Offset
	end := start
	for range to - from {
		end = skipScored(s.text, end)
	}
	return s.splice(start, end, nil, from-to)
}
