package strs

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// lcsOptions are the options of LCS.
type lcsOptions struct {
	length, index, withMatchLen bool
	minMatchLen                 int64
}

// lcsMatch is one run of equal bytes: where it begins in a and b, and how
// long it is.
type lcsMatch struct{ a, b, size int }

func lcs(tx *store.Tx, args []string) resp.Reply {
	a, _, errA := tx.Get(args[1])
	b, _, errB := tx.Get(args[2])
	if errA != nil || errB != nil {
		return errLCSTypes
	}
	o, refusal := parseLCSOptions(args[3:])
	if refusal.IsError() {
		return refusal
	}
	if (len(a)+1)*(len(b)+1) > handler.MaxString/4 { // Redis has a table of 4 bytes for each pair
		return errLCSMemory
	}
	core.Worked(tx, len(a), len(b))
	tx.Account().Allocate(len(a)*len(b)/8 + 4*len(b))
	size, ways := lcsWays(a, b)
	switch {
	case o.length:
		return resp.Int(int64(size))
	case o.index:
		return resp.Map(
			resp.Bulk("matches"), lcsMatchesReply(ways.matches(a, b), o),
			resp.Bulk("len"), resp.Int(int64(size)))
	}
	return resp.Bulk(lcsText(ways.matches(a, b), a, size))
}

func parseLCSOptions(args []string) (o lcsOptions, refusal resp.Reply) {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case handler.IsKeyword(word, "LEN"):
			o.length = true
		case handler.IsKeyword(word, "IDX"):
			o.index = true
		case handler.IsKeyword(word, "WITHMATCHLEN"):
			o.withMatchLen = true
		case handler.IsKeyword(word, "MINMATCHLEN") && i+1 < len(args):
			i++
			n, ok := core.ParseInt(args[i])
			if !ok {
				return o, errs.NotInteger
			}
			o.minMatchLen = n
		default:
			return o, errs.Syntax
		}
	}
	if o.length && o.index {
		return o, errLCSLenIdx
	}
	return o, resp.Reply{}
}

// lcsSteps has a bit for each pair of bytes, one of a and one of b: whether the way
// back from there goes to the byte of a before.
type lcsSteps []uint64

// lcsWays fills the table of the textbook, where row i and column j hold the length
// for the first i bytes of a and the first j of b. Of the table only a row is kept,
// and the way back through it.
func lcsWays(a, b string) (size int, ways lcsSteps) {
	ways = make(lcsSteps, (len(a)*len(b)+63)/64)
	row := make([]uint32, len(b)+1)
	at := 0
	for i := range len(a) {
		before := uint32(0) // above and to the left
		for j := range len(b) {
			above, left := row[j+1], row[j]
			switch {
			case a[i] == b[j]:
				row[j+1] = before + 1
			case above > left:
				ways[at/64] |= 1 << (at % 64)
			default:
				row[j+1] = left
			}
			before = above
			at++
		}
	}
	return int(row[len(b)]), ways
}

// matches walks back from the ends of both, so the last match comes first.
// Where both ways are as long it goes back in b, as Redis does: the choice
// can be seen in the reply.
func (ways lcsSteps) matches(a, b string) []lcsMatch {
	var found []lcsMatch
	run := lcsMatch{}
	endRun := func() {
		if run.size > 0 {
			found = append(found, run)
		}
		run = lcsMatch{}
	}
	i, j := len(a), len(b)
	for i > 0 && j > 0 {
		if a[i-1] == b[j-1] {
			i--
			j--
			run = lcsMatch{i, j, run.size + 1}
			continue
		}
		endRun()
		if at := (i-1)*len(b) + j - 1; ways[at/64]&(1<<(at%64)) != 0 {
			i--
		} else {
			j--
		}
	}
	endRun()
	return found
}

func lcsText(matches []lcsMatch, a string, size int) string {
	text := make([]byte, 0, size)
	for k := len(matches) - 1; k >= 0; k-- {
		m := matches[k]
		text = append(text, a[m.a:m.a+m.size]...)
	}
	return core.UnsafeString(text)
}

func lcsMatchesReply(matches []lcsMatch, o lcsOptions) resp.Reply {
	list := []resp.Reply{}
	span := func(from, size int) resp.Reply {
		return resp.Array(resp.Int(int64(from)), resp.Int(int64(from+size-1)))
	}
	for _, m := range matches {
		if int64(m.size) < o.minMatchLen {
			continue
		}
		parts := []resp.Reply{span(m.a, m.size), span(m.b, m.size)}
		if o.withMatchLen {
			parts = append(parts, resp.Int(int64(m.size)))
		}
		list = append(list, resp.Array(parts...))
	}
	return resp.Array(list...)
}
