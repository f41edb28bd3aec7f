package packed

import "sort"

// Scores is a Block of members with scores, ordered by score and then by member. No member may
// exceed MaxWord. Ranks must be in range.
//
// A record is a byte with the length of the rest, the score and the member. So passing it reads one byte.
type Scores struct{ Block }

// Scores views b as that.
func (b Block) Scores() Scores { return Scores{b} }

// AppendScored appends the record of a member.
func AppendScored(b []byte, m string, score float64) []byte {
	start := len(b)
	b = append(AppendFloat(append(b, 0), score), m...)
	b[start] = byte(len(b) - start - 1)
	return b
}

// readScored reads the record at an offset.
func readScored(text string, offset int) (m string, score float64) {
	r := Reader{text, offset + 1}
	score = r.Float()
	return text[r.Offset:skipWord(text, offset)], score
}

// mayEndWith compares the last byte of a record with that of m. As in isWord, that spares most comparisons.
func mayEndWith(text string, to int, m string) bool { return m == "" || text[to-1] == m[len(m)-1] }

func memberOf(record string) string { return record[skipNumber(record, 1):] }

// Find returns the rank and score of a member. The rank is -1 if it is absent.
func (s Scores) Find(m string) (rank int, score float64) {
	for from, to := int(s.body), 0; from < len(s.text); from = to {
		to = skipWord(s.text, from)
		if mayEndWith(s.text, to, m) && memberOf(s.text[from:to]) == m {
			_, score = readScored(s.text, from)
			return rank, score
		}
		rank++
	}
	return -1, 0
}

// span returns the bytes of the ranks [from, to).
func (s Scores) span(from, to int) (start, end int) {
	start = int(s.body)
	for range from {
		start = skipWord(s.text, start)
	}
	if to == s.Len() {
		return start, len(s.text)
	}
	end = start
	for range to - from {
		end = skipWord(s.text, end)
	}
	return start, end
}

// records returns those of the ranks [from, to), as a string that no edit changes.
func (s Scores) records(from, to int) string {
	if from >= to {
		return ""
	}
	start, end := s.span(from, to)
	return s.stable(s.text[start:end])
}

// At returns the member at a rank.
func (s Scores) At(rank int) (m string, score float64) {
	return readScored(s.records(rank, rank+1), 0)
}

// Each visits the ranks [from, to) until f returns false.
func (s Scores) Each(from, to int, f func(m string, score float64) bool) {
	records := s.records(from, to)
	for offset := 0; offset < len(records) && f(readScored(records, offset)); {
		offset = skipWord(records, offset)
	}
}

// EachBack is Each from the end.
func (s Scores) EachBack(from, to int, f func(m string, score float64) bool) {
	records := s.records(from, to)
	offsets := appendOffsets(make([]uint16, 0, usualRecords), records, skipWord)
	for i := len(offsets) - 1; i >= 0 && f(readScored(records, int(offsets[i]))); i-- {
	}
}

// Search returns the first rank for which before is false, or Len. It must be true only before that,
// and must not keep m.
func (s Scores) Search(before func(m string, score float64) bool) int {
	records := s.text[s.body:]
	return search(records, appendOffsets(make([]uint16, 0, usualRecords), records, skipWord), before)
}

func search(text string, offsets []uint16, before func(m string, score float64) bool) int {
	return sort.Search(len(offsets), func(rank int) bool { return !before(readScored(text, int(offsets[rank]))) })
}

// Put adds a member, or moves it to a new score.
func (s Scores) Put(m string, score float64) Block {
	// One pass finds the old record, and the offsets for a binary search of the new one.
	offsets, from, to := make([]uint16, 0, usualRecords), 0, 0
	for start, end := int(s.body), 0; start < len(s.text); start = end {
		offsets = append(offsets, uint16(start))
		end = skipWord(s.text, start)
		if from == to && mayEndWith(s.text, end, m) && memberOf(s.text[start:end]) == m {
			from, to = start, end
		}
	}
	at := len(s.text)
	rank := search(s.text, offsets, func(other string, its float64) bool { return its < score || its == score && other < m })
	if rank < len(offsets) {
		at = int(offsets[rank])
	}
	record := AppendScored(make([]byte, 0, recordSize), m, score)
	if from == to {
		return s.splice(at, at, record, 1)
	}
	return s.move(from, to, at, record)
}

// move deletes the record in [from, to), and inserts another at an offset of the text before that.
func (s Scores) move(from, to, at int, record []byte) Block {
	b := s.replace(from, to, record)
	all, end := b.allocation(), from+len(record)
	if at < from {
		copy(all[at+len(record):], all[at:from])
		copy(all[at:], record)
	} else if at > to {
		passed := copy(all[from:], all[end:end+at-to])
		copy(all[from+passed:], record)
	}
	return b
}

// Remove deletes the ranks [from, to).
func (s Scores) Remove(from, to int) Block {
	start, end := s.span(from, to)
	return s.splice(start, end, nil, from-to)
}
