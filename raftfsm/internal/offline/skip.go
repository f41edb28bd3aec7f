package offline

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Skip names commands that a recovery leaves out, because they crash the nodes.
type Skip struct {
	Group       uint32
	Index       uint64 // of the entry
	First, Last int    // as Check numbers them, from 1
}

// ParseSkip reads GROUP:ENTRY, GROUP:ENTRY:COMMAND or GROUP:ENTRY:FIRST-LAST.
func ParseSkip(text string) (Skip, error) {
	valid := true
	number := func(text string, least uint64, bits int) uint64 {
		n, err := strconv.ParseUint(text, 10, bits)
		valid = valid && err == nil && n >= least
		return n
	}
	group, rest, _ := strings.Cut(text, ":")
	index, commands, some := strings.Cut(rest, ":")
	s := Skip{Group: uint32(number(group, 0, 32)), Index: number(index, 1, 64), First: 1, Last: math.MaxInt32}
	if some {
		first, last, isRange := strings.Cut(commands, "-")
		if !isRange {
			last = first
		}
		s.First = int(number(first, 1, 31))
		s.Last = int(number(last, uint64(s.First), 31))
	}
	if !valid {
		return Skip{}, fmt.Errorf("%q is not GROUP:ENTRY, GROUP:ENTRY:COMMAND or GROUP:ENTRY:FIRST-LAST", text)
	}
	return s, nil
}

// String is the inverse of ParseSkip.
func (s Skip) String() string {
	switch s.Last {
	case math.MaxInt32:
		return fmt.Sprintf("%d:%d", s.Group, s.Index)
	case s.First:
		return fmt.Sprintf("%d:%d:%d", s.Group, s.Index, s.First)
	}
	return fmt.Sprintf("%d:%d:%d-%d", s.Group, s.Index, s.First, s.Last)
}

func (s Skip) covers(group uint32, index uint64, command int) bool {
	return s.Group == group && s.Index == index && s.First <= command && command <= s.Last
}

// skipper empties commands in an offline replay. They still count as applied, so a copy that
// their node sent again is not applied either, and the others keep their positions.
type skipper struct {
	group   uint32
	selects func(index uint64, command int) bool
	skipped []skippedRun
}

// skippedRun is adjacent commands that begin alike.
type skippedRun struct {
	Skip
	excerpt string
}

func (r skippedRun) String() string { return r.Skip.String() + " " + r.excerpt }

func (s *skipper) filter(index uint64, cmds [][]byte) {
	for i, cmd := range cmds {
		if len(cmd) == 0 || !s.selects(index, i+1) {
			continue
		}
		cmds[i] = nil
		text := excerpt(cmd)
		if n := len(s.skipped) - 1; n >= 0 && s.skipped[n].covers(s.group, index, i) && s.skipped[n].excerpt == text {
			s.skipped[n].Last++
		} else {
			s.skipped = append(s.skipped, skippedRun{Skip{s.group, index, i + 1, i + 1}, text})
		}
	}
}

// excerpt returns the printable words at the start of a command, whose encoding is the machine's.
func excerpt(cmd []byte) string {
	const limit = 160
	words := bytes.FieldsFunc(cmd[:min(len(cmd), limit)], func(r rune) bool { return r <= ' ' || r > '~' })
	text := string(bytes.Join(words, []byte(" ")))
	if len(cmd) > limit {
		text += fmt.Sprintf("... (%d bytes)", len(cmd))
	}
	return text
}
