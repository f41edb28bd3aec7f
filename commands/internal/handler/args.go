package handler

import (
	"math"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// Argument parsing is as strict as in Redis, and deterministic.

// IsKeyword reports whether arg equals the upper-case keyword, ignoring ASCII case
// only. strings.EqualFold would accept "KEEPTTL" written with a Kelvin sign.
func IsKeyword(arg, word string) bool {
	if len(arg) != len(word) {
		return false
	}
	for i := range len(arg) {
		c := arg[i]
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		if c != word[i] {
			return false
		}
	}
	return true
}

// ParseFloat reads a double as C's strtod does: decimal or hexadecimal, "inf"
// and "infinity" in any case, the whole text and no space before it. NaN and
// what does not fit (too large, or so small that it would become 0) are
// refused.
func ParseFloat(s string) (float64, bool) {
	if n, ok := core.ParseInt(s); ok { // most scores are integers, and the conversion rounds as strtod does
		return float64(n), true
	}
	if strings.IndexByte(s, '_') >= 0 { // Go's digit separator, not C's
		return 0, false
	}
	f, err := strconv.ParseFloat(WithExponent(s), 64)
	if err != nil || math.IsNaN(f) {
		return 0, false
	}
	if f == 0 && !writtenAsZero(s) {
		return 0, false
	}
	return f, true
}

// WithExponent adds the binary exponent that Go demands of a hexadecimal
// number and C does not.
func WithExponent(s string) string {
	if isHex(s) && !strings.ContainsAny(s, "pP") {
		return s + "p0"
	}
	return s
}

// isHex reports whether a number is written in base 16.
func isHex(s string) bool {
	s = strings.TrimLeft(s, "+-")
	return len(s) > 1 && s[0] == '0' && s[1]|0x20 == 'x'
}

// writtenAsZero reports whether a well-formed number that became 0 was 0 as written:
// no other digit comes before its exponent.
func writtenAsZero(s string) bool {
	exponent := "eE"
	if isHex(s) {
		exponent = "pP"
	}
	if i := strings.IndexAny(s, exponent); i >= 0 {
		s = s[:i]
	}
	return !strings.ContainsAny(s, "123456789abcdefABCDEF")
}

// ClampRange turns Redis's inclusive range, where -1 is the last element,
// into from <= i < to within n elements; from == to when it holds none.
func ClampRange(start, stop int64, n int) (from, to int) {
	size := int64(n)
	if start < 0 {
		start = max(start+size, 0)
	}
	if stop < 0 {
		stop += size
	}
	stop = min(stop, size-1)
	if start > stop || start >= size {
		return 0, 0
	}
	return int(start), int(stop) + 1
}

// CountedKeys finds the keys of a command such as "LMPOP numkeys key [key ...]"; at
// is the position of numkeys. It finds none if the count is invalid.
func CountedKeys(at int) func(args []string) []int {
	return func(args []string) []int {
		if len(args) <= at {
			return nil
		}
		n, ok := core.ParseInt(args[at])
		if !ok || n <= 0 || n > int64(len(args)-at-1) {
			return nil
		}
		return core.Positions(at+1, int(n))
	}
}

// ParseDB parses a database index, which must fit a C int.
func ParseDB(arg string) (int, resp.Reply) {
	n, ok := core.ParseInt(arg)
	switch {
	case !ok:
		return 0, errs.NotInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, errIntRange
	case n < 0 || n >= store.Databases:
		return 0, errs.DBIndex
	}
	return int(n), resp.Reply{}
}

// ParsePopCount parses the optional COUNT of LMPOP and ZMPOP. The default is 1.
func ParsePopCount(rest []string) (count int64, refusal resp.Reply) {
	switch {
	case len(rest) == 0:
		return 1, resp.Reply{}
	case !IsKeyword(rest[0], "COUNT") || len(rest) == 1:
		return 0, errs.Syntax
	}
	count, ok := core.ParseInt(rest[1])
	switch {
	case !ok || count <= 0:
		return 0, errs.CountPositive
	case len(rest) > 2:
		return 0, errs.Syntax
	}
	return count, resp.Reply{}
}

// AppendLower appends s in ASCII lower case.
func AppendLower(dst []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}
