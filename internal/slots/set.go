// Package slots computes the hash slot of a key as Redis Cluster does, and has a set of slots. The server and the Go client share it.
package slots

import (
	"fmt"
	"iter"
	"math/bits"
	"strconv"
	"strings"
)

// Count is the number of hash slots.
const Count = 16384

// Set is a comparable bitmap of 2 KB. The zero value is empty.
type Set [Count / 64]uint64

// All returns the set of every slot.
func All() (s Set) {
	for i := range s {
		s[i] = ^uint64(0)
	}
	return s
}

// Range returns the slots from first to last, inclusive.
func Range(first, last uint16) (s Set) {
	for slot := first; slot <= last; slot++ {
		s.Add(slot)
	}
	return s
}

// Add inserts a slot.
func (s *Set) Add(slot uint16) { s[slot/64] |= 1 << (slot % 64) }

// Has reports whether s contains a slot.
func (s *Set) Has(slot uint16) bool { return s[slot/64]>>(slot%64)&1 != 0 }

// Len returns the number of slots.
func (s Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// Union returns the slots in either set.
func (s Set) Union(other Set) Set {
	for i := range s {
		s[i] |= other[i]
	}
	return s
}

// Minus returns the slots of s that are not in other.
func (s Set) Minus(other Set) Set {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

// Intersect returns the slots in both sets.
func (s Set) Intersect(other Set) Set { return s.Minus(s.Minus(other)) }

// Ranges yields the first and last slot of each maximal range, in order.
func (s Set) Ranges() iter.Seq2[uint16, uint16] {
	return func(yield func(first, last uint16) bool) {
		for slot := uint16(0); slot < Count; slot++ {
			first := slot
			for slot < Count && s.Has(slot) {
				slot++
			}
			if slot > first && !yield(first, slot-1) {
				return
			}
		}
	}
}

// String returns the form that Parse reads, such as "0-99,512-512".
func (s Set) String() string {
	var ranges []string
	for first, last := range s.Ranges() {
		ranges = append(ranges, fmt.Sprint(first, "-", last))
	}
	return strings.Join(ranges, ",")
}

// Parse reads what String wrote.
func Parse(text string) (s Set, err error) {
	if text == "" {
		return s, nil
	}
	next := 0
	for part := range strings.SplitSeq(text, ",") {
		a, b, _ := strings.Cut(part, "-")
		first, errFirst := strconv.Atoi(a)
		last, errLast := strconv.Atoi(b)
		if errFirst != nil || errLast != nil || first < next || first > last || last >= Count {
			return Set{}, fmt.Errorf("invalid slot range %.20q", part)
		}
		for next = first; next <= last; next++ {
			s.Add(uint16(next))
		}
	}
	return s, nil
}

// MarshalText implements encoding.TextMarshaler.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Set) UnmarshalText(text []byte) (err error) {
	*s, err = Parse(string(text))
	return err
}
