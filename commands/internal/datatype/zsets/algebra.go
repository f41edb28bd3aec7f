package zsets

import (
	"cmp"
	"math/bits"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// zoperation makes the members of one sorted set out of several inputs. What
// it returns is in no particular order, but all nodes agree on the scores:
// these are added up in the order of the inputs, which sourcesBySize fixes.
type zoperation func(tx *store.Tx, o zcombineOptions) []Scored

func zunion(tx *store.Tx, args []string) resp.Reply { return zcombine(tx, args, "zunion", zunite) }

func zinter(tx *store.Tx, args []string) resp.Reply { return zcombine(tx, args, "zinter", zintersect) }

func zdiff(tx *store.Tx, args []string) resp.Reply { return zcombine(tx, args, "zdiff", zsubtract) }

func zunionStore(tx *store.Tx, args []string) resp.Reply {
	return zcombineTo(tx, args, "zunionstore", zunite)
}

func zinterStore(tx *store.Tx, args []string) resp.Reply {
	return zcombineTo(tx, args, "zinterstore", zintersect)
}

func zdiffStore(tx *store.Tx, args []string) resp.Reply {
	return zcombineTo(tx, args, "zdiffstore", zsubtract)
}

func zcombine(tx *store.Tx, args []string, name string, op zoperation) resp.Reply {
	diff := name == "zdiff"
	o, refusal := parseZCombine(tx, args[1:], name, zcombineForm{aggregates: !diff, scores: true})
	if refusal.IsError() {
		return refusal
	}
	members := ranksOf(tx, op(tx, o))
	found := newMemberList(tx, len(members), o.withScores)
	for _, at := range members {
		found.add(at.Member, at.Score)
	}
	return found.Reply()
}

// zcombineTo stores the result at args[1], overwriting anything except a lock.
func zcombineTo(tx *store.Tx, args []string, name string, op zoperation) resp.Reply {
	destination := args[1]
	o, refusal := parseZCombine(tx, args[2:], name, zcombineForm{aggregates: name != "zdiffstore"})
	if refusal.IsError() {
		return refusal
	}
	if tx.Type(destination) == store.LockType {
		return errs.WrongType
	}
	return Replace(tx, destination, name, op(tx, o))
}

// Replace makes key a sorted set of these members, or deletes it when there are
// none, and returns how many there are.
func Replace(tx *store.Tx, key, event string, members []Scored) resp.Reply {
	deleted := tx.Clear(key)
	if len(members) == 0 {
		if deleted {
			core.Notify(tx, core.GenericEvents, "del", key)
		}
		return resp.Int(0)
	}
	const stepsPerMember = 256
	if tx.FeatureVersion() >= features.V2 { // for scripts; the request is charged for the writes
		tx.Toil().Steps += len(members) * stepsPerMember
	}
	z, _ := tx.MakeZSet(key) // there is nothing now
	for _, at := range members {
		z.Put(at.Member, NormalizeZero(at.Score))
		tx.Grown(len(at.Member) + core.ElementBytes)
	}
	core.Notify(tx, core.ZSetEvents, event, key)
	return resp.Int(int64(len(members)))
}

// zinterCard counts up to a limit; 0 is none.
func zinterCard(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseZCombine(tx, args[1:], "zintercard", zcombineForm{counts: true})
	if refusal.IsError() {
		return refusal
	}
	n := int64(0)
	o.eachInAll(func(Scored) bool {
		n++
		return n != o.limit
	})
	return resp.Int(n)
}

// ranksOf puts members into the order that a sorted set has.
func ranksOf(tx *store.Tx, members []Scored) []Scored {
	const stepsPerComparison = 10
	tx.Account().Spend(len(members) * bits.Len(uint(len(members))) * stepsPerComparison)
	slices.SortFunc(members, func(a, b Scored) int {
		return cmp.Or(cmp.Compare(a.Score, b.Score), cmp.Compare(a.Member, b.Member))
	})
	return members
}

func zunite(tx *store.Tx, o zcombineOptions) []Scored {
	var members []Scored
	at := make(map[string]int)
	for _, src := range sourcesBySize(o.sources) {
		src.each(func(m string, score float64) bool {
			tx.Account().Lookup(len(m))
			score = orZero(o.weighted(src, score))
			if i, again := at[m]; again {
				members[i].Score = o.aggregate(members[i].Score, score)
			} else {
				handler.KeepInMap(tx, 1)
				at[m] = len(members)
				members = handler.Append(tx, members, Scored{m, score})
			}
			return true
		})
	}
	return members
}

func zintersect(tx *store.Tx, o zcombineOptions) []Scored {
	var members []Scored
	o.eachInAll(func(at Scored) bool {
		members = handler.Append(tx, members, at)
		return true
	})
	return members
}

// eachInAll visits the members that all sources have, with their scores
// together, until f returns false.
func (o zcombineOptions) eachInAll(f func(at Scored) bool) {
	sources := sourcesBySize(o.sources)
	sources[0].each(func(m string, score float64) bool {
		total := orZero(o.weighted(sources[0], score))
		for _, src := range sources[1:] {
			score, ok := src.score(m)
			if !ok {
				return true
			}
			total = o.aggregate(total, o.weighted(src, score))
		}
		return f(Scored{m, total})
	})
}

func zsubtract(tx *store.Tx, o zcombineOptions) []Scored {
	var large []zsource
	merged := map[string]bool{}
	for _, src := range o.sources[1:] {
		if sets.WorthMerging(src.len(), o.sources[0].len()) {
			handler.KeepInMap(tx, src.len())
			src.each(func(m string, _ float64) bool { tx.Account().Read(len(m)); merged[m] = true; return true })
		} else {
			large = append(large, src)
		}
	}
	var members []Scored
	o.sources[0].each(func(m string, score float64) bool {
		if tx.Account().Lookup(len(m)); merged[m] {
			return true
		}
		for _, src := range large {
			if _, ok := src.score(m); ok {
				return true
			}
		}
		members = handler.Append(tx, members, Scored{m, score})
		return true
	})
	return members
}
