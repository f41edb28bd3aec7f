package zsets

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// AddOptions are the options of ZADD.
type AddOptions struct{ NX, XX, GT, LT, CH, Incr bool }

// parseZAdd reads the options and returns the rest: score, member, ...
func parseZAdd(args []string) (o AddOptions, pairs []string, refusal resp.Reply) {
	i := 0
	for ; i < len(args) && o.read(args[i]); i++ {
	}
	pairs = args[i:]
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		refusal = errs.Syntax
	case o.NX && o.XX:
		refusal = errZAddNXXX
	case o.GT && o.NX || o.LT && o.NX || o.GT && o.LT:
		refusal = errZAddGTLTNX
	case o.Incr && len(pairs) > 2:
		refusal = errZAddIncr
	}
	return o, pairs, refusal
}

// read takes one argument if it is an option.
func (o *AddOptions) read(word string) bool {
	switch {
	case handler.IsKeyword(word, "NX"):
		o.NX = true
	case handler.IsKeyword(word, "XX"):
		o.XX = true
	case handler.IsKeyword(word, "GT"):
		o.GT = true
	case handler.IsKeyword(word, "LT"):
		o.LT = true
	case handler.IsKeyword(word, "CH"):
		o.CH = true
	case handler.IsKeyword(word, "INCR"):
		o.Incr = true
	default:
		return false
	}
	return true
}

func zadd(tx *store.Tx, args []string) resp.Reply {
	o, pairs, refusal := parseZAdd(args[2:])
	if refusal.IsError() {
		return refusal
	}
	return o.AddTo(tx, args[1], pairs)
}

// zincrBy takes no options, but Redis reads them: one instead of the increment is a
// syntax error.
func zincrBy(tx *store.Tx, args []string) resp.Reply {
	if _, _, refusal := parseZAdd(args[2:]); refusal.IsError() {
		return refusal
	}
	return AddOptions{Incr: true}.AddTo(tx, args[1], args[2:])
}

// AddTo adds pairs of score and member to the sorted set at key.
func (o AddOptions) AddTo(tx *store.Tx, key string, pairs []string) resp.Reply {
	scores := make([]float64, len(pairs)/2)
	for i := range scores {
		var ok bool
		if scores[i], ok = handler.ParseFloat(pairs[2*i]); !ok {
			return errs.NotFloat
		}
		scores[i] = NormalizeZero(scores[i])
	}
	z, err := tx.ZSet(key)
	if err != nil {
		return errs.FromStore(err)
	}
	reply := resp.Null // of INCR that was not allowed
	if !o.Incr {
		reply = resp.Int(0)
	}
	if o.Incr {
		old, _ := z.Score(pairs[1])
		if math.IsNaN(old + scores[0]) {
			return errScoreNaN
		}
	}
	if z == nil && o.XX {
		return reply
	}
	z, _ = tx.MakeZSet(key) // it is a sorted set, or absent
	touched := false
	for i, score := range scores {
		score, added, changed, allowed := o.put(z, pairs[2*i+1], score)
		touched = touched || added || changed
		if allowed && (tx.Lease() != "" || !o.XX && !o.Incr) { // a new weight leaves a member with its lease
			z.Claim(pairs[2*i+1])
		}
		switch {
		case o.Incr && allowed:
			reply = resp.Double(score)
		case added || changed && o.CH:
			reply.Int++
		}
	}
	switch {
	case touched && o.Incr:
		core.Notify(tx, core.ZSetEvents, "zincr", key)
	case touched:
		core.Notify(tx, core.ZSetEvents, "zadd", key)
	}
	return reply
}

// put adds one member, or changes its score, as far as the options allow;
// now is the score that it has then.
func (o AddOptions) put(z *store.ZSet, m string, score float64) (now float64, added, changed, allowed bool) {
	old, exists := z.Score(m)
	if exists && o.NX || !exists && o.XX {
		return 0, false, false, false
	}
	if !exists {
		z.Put(m, score)
		return score, true, false, true
	}
	if o.Incr {
		score += old
	}
	if o.LT && score >= old || o.GT && score <= old {
		return 0, false, false, false
	}
	if score != old {
		z.Put(m, score)
	}
	return score, false, score != old, true
}

// NormalizeZero takes the sign off -0, which would look different in replies.
func NormalizeZero(score float64) float64 {
	if score == 0 {
		return 0
	}
	return score
}
