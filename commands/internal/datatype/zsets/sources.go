package zsets

import (
	"math"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// zsource is one input of ZUNION and related commands: a sorted set, or a set, whose
// members all have the score 1. Both nil is a key that is absent.
type zsource struct {
	zset   *store.ZSet
	set    *store.Set
	weight float64
}

func zsourceAt(tx *store.Tx, key string) (src zsource, err error) {
	src.weight = 1
	if tx.Type(key) == store.SetType {
		src.set, err = tx.SetOf(key)
	} else {
		src.zset, err = tx.ZSet(key)
	}
	return src, err
}

func (src zsource) len() int { return src.zset.Len() + src.set.Len() }

func (src zsource) score(m string) (float64, bool) {
	if src.set.Has(m) {
		return 1, true
	}
	return src.zset.Score(m)
}

func (src zsource) each(f func(m string, score float64) bool) {
	src.set.Each(func(m string) bool { return f(m, 1) })
	src.zset.Range(0, src.zset.Len(), f)
}

// sourcesBySize puts the smallest first, as Redis does. For an intersection
// that saves time; for both it is the order in which scores are added, and a
// sum of doubles depends on that.
func sourcesBySize(sources []zsource) []zsource {
	sources = slices.Clone(sources)
	slices.SortStableFunc(sources, func(a, b zsource) int { return a.len() - b.len() })
	return sources
}

// orZero takes 0 for what is not a number: infinity by zero, infinity less infinity.
func orZero(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

func sumOfScores(a, b float64) float64 { return orZero(a + b) }

// lowerScore keeps a where b is not a number, as the comparison in C does.
func lowerScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func higherScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// zcombineOptions holds the arguments of ZUNION and related commands.
type zcombineOptions struct {
	sources    []zsource
	aggregate  func(a, b float64) float64
	unitScores bool // AGGREGATE COUNT: every score is taken as 1
	withScores bool
	limit      int64 // of ZINTERCARD; 0 is none
}

// weighted returns what a member's score in a source contributes to the aggregate.
func (o zcombineOptions) weighted(src zsource, score float64) float64 {
	if o.unitScores {
		return src.weight
	}
	return score * src.weight
}

// zcombineForm says which options a command takes.
type zcombineForm struct {
	aggregates bool // WEIGHTS and AGGREGATE
	scores     bool // WITHSCORES
	counts     bool // LIMIT
}

// parseZCombine reads from numkeys on. The types of the keys are checked before the
// options are, as in Redis.
func parseZCombine(tx *store.Tx, args []string, name string, form zcombineForm) (o zcombineOptions, refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	switch {
	case !ok:
		return o, errs.NotInteger
	case n < 1:
		return o, errNoInputKey(name)
	case n > int64(len(args)-1):
		return o, errs.Syntax
	}
	o.sources, o.aggregate = make([]zsource, n), sumOfScores
	for i, key := range args[1 : 1+n] {
		var err error
		if o.sources[i], err = zsourceAt(tx, key); err != nil {
			return o, errs.FromStore(err)
		}
	}
	if !sets.Combinable(tx, name, len(o.sources), func(i int) int { return o.sources[i].len() }) {
		return o, errs.ManyCombined
	}
	for rest := args[1+n:]; len(rest) > 0; {
		used, refusal := o.readOption(rest, form, tx.FeatureVersion())
		if refusal.IsError() {
			return o, refusal
		}
		rest = rest[used:]
	}
	return o, resp.Reply{}
}

// readOption reads the option that rest begins with, and returns how many arguments
// it consumed.
func (o *zcombineOptions) readOption(rest []string, form zcombineForm, version int) (used int, refusal resp.Reply) {
	switch word := rest[0]; {
	case form.aggregates && handler.IsKeyword(word, "WEIGHTS") && len(rest) > len(o.sources):
		for i := range o.sources {
			var ok bool
			if o.sources[i].weight, ok = handler.ParseFloat(rest[1+i]); !ok {
				return 0, errWeightNotFloat
			}
		}
		return 1 + len(o.sources), resp.Reply{}
	case form.aggregates && handler.IsKeyword(word, "AGGREGATE") && len(rest) > 1:
		o.unitScores = handler.IsKeyword(rest[1], "COUNT") && version >= features.V2
		switch {
		case handler.IsKeyword(rest[1], "SUM"), o.unitScores:
			o.aggregate = sumOfScores
		case handler.IsKeyword(rest[1], "MIN"):
			o.aggregate = lowerScore
		case handler.IsKeyword(rest[1], "MAX"):
			o.aggregate = higherScore
		default:
			return 0, errs.Syntax
		}
		return 2, resp.Reply{}
	case form.scores && handler.IsKeyword(word, "WITHSCORES"):
		o.withScores = true
		return 1, resp.Reply{}
	case form.counts && handler.IsKeyword(word, "LIMIT") && len(rest) > 1:
		var ok bool
		if o.limit, ok = core.ParseInt(rest[1]); !ok || o.limit < 0 {
			return 0, errs.LimitNegative
		}
		return 2, resp.Reply{}
	}
	return 0, errs.Syntax
}

// destinationAndCounted finds the keys of "ZUNIONSTORE destination numkeys key
// [key ...]".
func destinationAndCounted(args []string) []int {
	sources := handler.CountedKeys(2)(args)
	if sources == nil {
		return nil
	}
	return append([]int{1}, sources...)
}
