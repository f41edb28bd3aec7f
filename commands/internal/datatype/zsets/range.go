package zsets

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// rangeKind is what the ends of a range are.
type rangeKind int

const (
	byRank rangeKind = iota
	byScore
	byLex
)

// zrangeOptions are the options of ZRANGE and related commands, which are ZRANGE
// with some of them fixed.
type zrangeOptions struct {
	kind          rangeKind
	reverse       bool
	withScores    bool
	offset, limit int64 // limit < 0: all
}

// readRest reads the options after the ends. The forms of the name "zrange" are
// free, all others have a fixed kind and direction; those that store take no
// WITHSCORES.
func (o *zrangeOptions) readRest(args []string, free, stores bool) resp.Reply {
	kindFree, directionFree := free, free
	o.limit = -1
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case !stores && handler.IsKeyword(word, "WITHSCORES"):
			o.withScores = true
		case handler.IsKeyword(word, "LIMIT") && i+2 < len(args):
			var ok1, ok2 bool
			o.offset, ok1 = core.ParseInt(args[i+1])
			o.limit, ok2 = core.ParseInt(args[i+2])
			if !ok1 || !ok2 {
				return errs.NotInteger
			}
			i += 2
		case directionFree && handler.IsKeyword(word, "REV"):
			o.reverse, directionFree = true, false
		case kindFree && handler.IsKeyword(word, "BYLEX"):
			o.kind, kindFree = byLex, false
		case kindFree && handler.IsKeyword(word, "BYSCORE"):
			o.kind, kindFree = byScore, false
		default:
			return errs.Syntax
		}
	}
	switch {
	case o.limit != -1 && o.kind == byRank: // LIMIT 0 -1 passes, as in Redis
		return errZRangeLimit
	case o.withScores && o.kind == byLex:
		return errZRangeLexScores
	}
	return resp.Reply{}
}

// zspan finds the ranks of a range: from <= rank < to, lowest score first.
type zspan func(z *store.ZSet) (from, to int)

// parseSpan reads the ends. A range of scores or strings that is asked for in
// reverse has its highest end first.
func (o zrangeOptions) parseSpan(tx *store.Tx, first, second string) (zspan, resp.Reply) {
	if o.kind == byRank {
		start, ok1 := core.ParseInt(first)
		stop, ok2 := core.ParseInt(second)
		if !ok1 || !ok2 {
			return nil, errs.NotInteger
		}
		return func(z *store.ZSet) (from, to int) {
			from, to = handler.ClampRange(start, stop, z.Len())
			if o.reverse {
				return z.Len() - to, z.Len() - from
			}
			return from, to
		}, resp.Reply{}
	}
	if o.reverse {
		first, second = second, first
	}
	if o.kind == byScore {
		r, ok := parseScoreRange(first, second)
		if !ok {
			return nil, errMinMaxFloat
		}
		return r.ranks, resp.Reply{}
	}
	r, ok := parseLexRange(first, second)
	if !ok {
		return nil, errMinMaxLex
	}
	r.anyScores = tx.FeatureVersion() >= features.V3
	return r.ranks, resp.Reply{}
}

// within cuts a span down to LIMIT, which counts from the end where the walk
// begins. A negative offset leaves nothing.
func (o zrangeOptions) within(from, to int) (int, int) {
	size := int64(to - from)
	if o.kind == byRank {
		return from, to
	}
	if o.offset < 0 || o.offset >= size {
		return 0, 0
	}
	left := size - o.offset
	if o.limit >= 0 {
		left = min(left, o.limit)
	}
	if o.reverse {
		to -= int(o.offset)
		return to - int(left), to
	}
	from += int(o.offset)
	return from, from + int(left)
}

// each visits the members of a span in the direction wanted.
func (o zrangeOptions) each(z *store.ZSet, from, to int, f func(m string, score float64)) {
	visit := z.Range
	if o.reverse {
		visit = z.RangeBack
	}
	visit(from, to, func(m string, score float64) bool {
		f(m, score)
		return true
	})
}

func zrange(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{}, true)
}

func zrevRange(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{reverse: true}, false)
}

func zrangeByScore(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{kind: byScore}, false)
}

func zrevRangeByScore(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{kind: byScore, reverse: true}, false)
}

func zrangeByLex(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{kind: byLex}, false)
}

func zrevRangeByLex(tx *store.Tx, args []string) resp.Reply {
	return rangeReply(tx, args, zrangeOptions{kind: byLex, reverse: true}, false)
}

func rangeReply(tx *store.Tx, args []string, o zrangeOptions, free bool) resp.Reply {
	if refusal := o.readRest(args[4:], free, false); refusal.IsError() {
		return refusal
	}
	span, refusal := o.parseSpan(tx, args[2], args[3])
	if refusal.IsError() {
		return refusal
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	from, to := o.within(span(z))
	found := newMemberList(tx, max(0, to-from), o.withScores)
	o.each(z, from, to, found.add)
	return found.Reply()
}

// zrangeStore stores the range, overwriting anything except a lock.
func zrangeStore(tx *store.Tx, args []string) resp.Reply {
	destination, source := args[1], args[2]
	var o zrangeOptions
	if refusal := o.readRest(args[5:], true, true); refusal.IsError() {
		return refusal
	}
	span, refusal := o.parseSpan(tx, args[3], args[4])
	if refusal.IsError() {
		return refusal
	}
	z, err := tx.ZSet(source)
	if err != nil {
		return errs.FromStore(err)
	}
	if tx.Type(destination) == store.LockType {
		return errs.WrongType
	}
	var found []Scored
	from, to := o.within(span(z))
	o.each(z, from, to, func(m string, score float64) { found = append(found, Scored{m, score}) })
	return Replace(tx, destination, "zrangestore", found)
}

// Scored is a member of a sorted set with its score.
type Scored struct {
	Member string
	Score  float64
}

func zcount(tx *store.Tx, args []string) resp.Reply {
	return countSpan(tx, args, zrangeOptions{kind: byScore})
}

func zlexCount(tx *store.Tx, args []string) resp.Reply {
	return countSpan(tx, args, zrangeOptions{kind: byLex})
}

func countSpan(tx *store.Tx, args []string, o zrangeOptions) resp.Reply {
	span, refusal := o.parseSpan(tx, args[2], args[3])
	if refusal.IsError() {
		return refusal
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	from, to := span(z)
	return resp.Int(int64(to - from))
}
