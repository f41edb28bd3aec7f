package lists

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// listSearch says which of a list's elements to find.
type listSearch struct {
	fromEnd bool  // begin with the last
	skip    int64 // matches to skip
	limit   int64 // maximum matches; 0: all
	look    int64 // maximum elements examined; 0: all
	removes bool  // the matches will be removed, which pays for the search
}

// matches returns the indexes of the elements equal to v, in the order found.
func matches(tx *store.Tx, l *store.List, v string, s listSearch) []int {
	var found []int
	i, step := 0, 1
	if s.fromEnd {
		i, step = l.Len()-1, -1
	}
	var looked, paid int64
	l.Compare(v, s.fromEnd, func(equal bool) bool {
		if equal {
			if s.skip > 0 {
				s.skip--
			} else {
				if s.removes && tx.Account().Prepay() {
					paid = looked
				}
				found = handler.Append(tx, found, i)
			}
		}
		i += step
		looked++
		return looked != s.look && (s.limit == 0 || int64(len(found)) < s.limit)
	})
	compared(tx, int(looked-paid), v)
	return found
}

// compared reports the work of comparing n elements with v.
func compared(tx *store.Tx, n int, v string) {
	const perElement, bytesPerStep = 16, 16
	core.Searched(tx, n, perElement+len(v)/bytesPerStep)
}

// magnitude is |n|; that of the lowest number is cut by one to fit.
func magnitude(n int64) int64 {
	if n >= 0 {
		return n
	}
	return -max(n, -math.MaxInt64)
}

// lposOptions are the options of LPOS.
type lposOptions struct {
	rank, count, maxLen int64
	counted             bool // COUNT was given: the reply is an array
}

func parseLPos(args []string) (o lposOptions, refusal resp.Reply) {
	o.rank = 1
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			return o, errs.Syntax
		}
		n, ok := core.ParseInt(args[i+1])
		switch word := args[i]; {
		case handler.IsKeyword(word, "RANK"):
			switch {
			case !ok:
				return o, errs.NotInteger
			case n == math.MinInt64:
				return o, errs.LongRange
			case n == 0:
				return o, errRankZero
			}
			o.rank = n
		case handler.IsKeyword(word, "COUNT"):
			if !ok || n < 0 {
				return o, errCountNegative
			}
			o.count, o.counted = n, true
		case handler.IsKeyword(word, "MAXLEN"):
			if !ok || n < 0 {
				return o, errMaxLenNegative
			}
			o.maxLen = n
		default:
			return o, errs.Syntax
		}
	}
	return o, resp.Reply{}
}

func lpos(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseLPos(args[3:])
	if refusal.IsError() {
		return refusal
	}
	l, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	search := listSearch{fromEnd: o.rank < 0, skip: magnitude(o.rank) - 1, limit: o.count, look: o.maxLen}
	if !o.counted {
		search.limit = 1
	}
	found := matches(tx, l, args[2], search)
	if !o.counted {
		if len(found) == 0 {
			return resp.Null
		}
		return resp.Int(int64(found[0]))
	}
	indexes := handler.NewReply(tx, resp.ArrayKind, len(found))
	for _, at := range found {
		indexes.Add(resp.Int(int64(at)))
	}
	return indexes.Reply()
}
