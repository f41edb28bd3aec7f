package zsets

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/store"
)

// Group holds the commands on sorted sets.
var Group = core.Group{Name: "sorted-set", Specs: []core.Spec{
	{
		Name: "bzmpop", Arity: -5, Flags: core.Write | core.Blocking | core.Movable, Traits: trait.AwaitsData | trait.CountsKeys, Keys: core.Keys{Find: handler.CountedKeys(2)}, Since: "7.0.0", Data: bzmpop,
		KeyLayout: []core.KeySpec{core.KeyCountAt(2, core.KeyPop)},
		Syntax:    "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
		Summary:   "Pops the lowest or highest members from the first non-empty sorted set; blocks while all are empty.",
	},
	{
		Name: "bzpopmax", Arity: -3, Flags: core.Write | core.Fast | core.Blocking, Traits: trait.AwaitsData, Keys: core.KeysThenTimeout, KeyMode: core.KeyPop, Since: "5.0.0", Data: bzpopMax,
		Syntax:  "key [key ...] timeout",
		Summary: "Pops the member with the highest score from the first non-empty sorted set; blocks while all are empty.",
	},
	{
		Name: "bzpopmin", Arity: -3, Flags: core.Write | core.Fast | core.Blocking, Traits: trait.AwaitsData, Keys: core.KeysThenTimeout, KeyMode: core.KeyPop, Since: "5.0.0", Data: bzpopMin,
		Syntax:  "key [key ...] timeout",
		Summary: "Pops the member with the lowest score from the first non-empty sorted set; blocks while all are empty.",
	},
	{
		Name: "zadd", Arity: -4, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.AddsData, Keys: core.OneKey, KeyMode: core.KeyUpdate, Since: "1.2.0", Data: zadd,
		Syntax:  "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
		Summary: "Adds members to a sorted set or changes their scores.",
	},
	{
		Name: "zcard", Arity: 2, Flags: core.Read | core.Fast, Keys: core.OneKey, KeyMode: core.KeyInspect, Since: "1.2.0", Data: handler.WithValue((*store.Tx).ZSet, zcard),
		Syntax:  "key",
		Summary: "Returns the number of members of a sorted set.",
	},
	{
		Name: "zcount", Arity: 4, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.0.0", Data: zcount,
		Syntax:  "key min max",
		Summary: "Counts the members whose scores are in a range.",
	},
	{
		Name: "zdiff", Arity: -3, Flags: core.Read | core.Movable, Traits: trait.Streaming, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "6.2.0", Data: zdiff,
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyRead)},
		Syntax:    "numkeys key [key ...] [WITHSCORES]",
		Summary:   "Returns the difference between a sorted set and others.",
	},
	{
		Name: "zdiffstore", Arity: -4, Flags: core.Write | core.DenyOOM | core.Movable, Traits: trait.Streaming | trait.AddsData, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: destinationAndCounted}, Since: "6.2.0", Data: zdiffStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeyCountAt(2, core.KeyRead)},
		Syntax:    "destination numkeys key [key ...]",
		Summary:   "Stores the difference between a sorted set and others.",
	},
	{
		Name: "zincrby", Arity: 4, Flags: core.Write | core.DenyOOM | core.Fast, Traits: trait.AddsData | trait.Counter, Keys: core.OneKey, Since: "1.2.0", Data: zincrBy,
		Syntax:  "key increment member",
		Summary: "Adds to the score of a member.",
	},
	{
		Name: "zinter", Arity: -3, Flags: core.Read | core.Movable, Traits: trait.Streaming, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "6.2.0", Data: zinter,
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyRead)},
		Syntax:    "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
		Summary:   "Returns the intersection of sorted sets.",
	},
	{
		Name: "zintercard", Arity: -3, Flags: core.Read | core.Movable, Traits: trait.Streaming, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "7.0.0", Data: zinterCard,
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyRead)},
		Syntax:    "numkeys key [key ...] [LIMIT limit]",
		Summary:   "Counts the members in the intersection of sorted sets.",
	},
	{
		Name: "zinterstore", Arity: -4, Flags: core.Write | core.DenyOOM | core.Movable, Traits: trait.Streaming | trait.AddsData, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: destinationAndCounted}, Since: "2.0.0", Data: zinterStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeyCountAt(2, core.KeyRead)},
		Syntax:    "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
		Summary:   "Stores the intersection of sorted sets.",
	},
	{
		Name: "zlexcount", Arity: 4, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.8.9", Data: zlexCount,
		Syntax:  "key min max",
		Summary: "Counts the members that are in a lexicographic range.",
	},
	{
		Name: "zmpop", Arity: -4, Flags: core.Write | core.Movable, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "7.0.0", Data: zmpop,
		NoOp:      handler.NoOpIf(handler.CountedKeysAreAbsent, zmpop),
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyPop)},
		Syntax:    "numkeys key [key ...] <MIN | MAX> [COUNT count]",
		Summary:   "Pops the lowest or highest members from the first non-empty sorted set.",
	},
	{
		Name: "zmscore", Arity: -3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "6.2.0", Data: handler.WithValue((*store.Tx).ZSet, zmScore),
		Syntax:  "key member [member ...]",
		Summary: "Returns the scores of several members.",
	},
	{
		Name: "zpopmax", Arity: -2, Flags: core.Write | core.Fast, Unbounded: core.LongerThan(2), Keys: core.OneKey, KeyMode: core.KeyPop, Since: "5.0.0", Data: zpopMax,
		NoOp:    handler.NoOpIf(handler.KeyIsAbsent, zpopMax),
		Syntax:  "key [count]",
		Summary: "Pops the members with the highest scores from a sorted set.",
	},
	{
		Name: "zpopmin", Arity: -2, Flags: core.Write | core.Fast, Unbounded: core.LongerThan(2), Keys: core.OneKey, KeyMode: core.KeyPop, Since: "5.0.0", Data: zpopMin,
		NoOp:    handler.NoOpIf(handler.KeyIsAbsent, zpopMin),
		Syntax:  "key [count]",
		Summary: "Pops the members with the lowest scores from a sorted set.",
	},
	{
		Name: "zrandmember", Arity: -2, Flags: core.Read | core.NonDeterministic, Keys: core.OneKey, Since: "6.2.0", Data: zrandMember,
		Syntax:  "key [count [WITHSCORES]]",
		Summary: "Returns members of a sorted set at random.",
	},
	{
		Name: "zrange", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.2.0", Data: zrange,
		Syntax:  "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
		Summary: "Returns a range of members by rank, score or lexicographic order.",
	},
	{
		Name: "zrangebylex", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.8.9", Data: zrangeByLex,
		Syntax:  "key min max [LIMIT offset count]",
		Summary: "Returns the members in a lexicographic range.",
	},
	{
		Name: "zrangebyscore", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.0.5", Data: zrangeByScore,
		Syntax:  "key min max [WITHSCORES] [LIMIT offset count]",
		Summary: "Returns the members in a range of scores.",
	},
	{
		Name: "zrangestore", Arity: -5, Flags: core.Write | core.DenyOOM, Traits: trait.AddsData, Keys: core.TwoKeys, Since: "6.2.0", Data: zrangeStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeyAt(2, core.KeyRead)},
		Syntax:    "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
		Summary:   "Stores the members in a range of another sorted set.",
	},
	{
		Name: "zrank", Arity: -3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.0.0", Data: zrank,
		Syntax:  "key member [WITHSCORE]",
		Summary: "Returns a member's rank, lowest score first.",
	},
	{
		Name: "zrem", Arity: -3, Flags: core.Write | core.Fast, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "1.2.0", Data: zrem,
		Syntax:  "key member [member ...]",
		Summary: "Removes members from a sorted set.",
	},
	{
		Name: "zremrangebylex", Arity: 4, Flags: core.Write, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "2.8.9", Data: zremRangeByLex,
		Syntax:  "key min max",
		Summary: "Removes the members in a lexicographic range.",
	},
	{
		Name: "zremrangebyrank", Arity: 4, Flags: core.Write, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "2.0.0", Data: zremRangeByRank,
		Syntax:  "key start stop",
		Summary: "Removes the members in a range of ranks.",
	},
	{
		Name: "zremrangebyscore", Arity: 4, Flags: core.Write, Traits: trait.Streaming, Keys: core.OneKey, KeyMode: core.KeyDelete, Since: "1.2.0", Data: zremRangeByScore,
		Syntax:  "key min max",
		Summary: "Removes the members in a range of scores.",
	},
	{
		Name: "zrevrange", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "1.2.0", Data: zrevRange,
		Syntax:  "key start stop [WITHSCORES]",
		Summary: "Returns the members in a range of ranks, highest score first.",
	},
	{
		Name: "zrevrangebylex", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.8.9", Data: zrevRangeByLex,
		Syntax:  "key max min [LIMIT offset count]",
		Summary: "Returns the members in a lexicographic range, in reverse order.",
	},
	{
		Name: "zrevrangebyscore", Arity: -4, Flags: core.Read, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.2.0", Data: zrevRangeByScore,
		Syntax:  "key max min [WITHSCORES] [LIMIT offset count]",
		Summary: "Returns the members in a range of scores, highest first.",
	},
	{
		Name: "zrevrank", Arity: -3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.0.0", Data: zrevRank,
		Syntax:  "key member [WITHSCORE]",
		Summary: "Returns a member's rank, highest score first.",
	},
	{
		Name: "zscan", Arity: -3, Flags: core.Read | core.NonDeterministic, Traits: trait.Streaming, Keys: core.OneKey, Since: "2.8.0", Data: zscan,
		Syntax:  "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
		Summary: "Iterates over the members and scores of a sorted set with a cursor.",
	},
	{
		Name: "zscore", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "1.2.0", Data: handler.WithValue((*store.Tx).ZSet, zscore),
		Syntax:  "key member",
		Summary: "Returns the score of a member.",
	},
	{
		Name: "zunion", Arity: -3, Flags: core.Read | core.Movable, Traits: trait.Streaming, Keys: core.Keys{Find: handler.CountedKeys(1)}, Since: "6.2.0", Data: zunion,
		KeyLayout: []core.KeySpec{core.KeyCountAt(1, core.KeyRead)},
		Syntax:    "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
		Summary:   "Returns the union of sorted sets.",
	},
	{
		Name: "zunionstore", Arity: -4, Flags: core.Write | core.DenyOOM | core.Movable, Traits: trait.Streaming | trait.AddsData, Keys: core.Keys{First: 1, Last: 1, Step: 1, Find: destinationAndCounted}, Since: "2.0.0", Data: zunionStore,
		KeyLayout: []core.KeySpec{core.KeyAt(1, core.KeyOverwrite), core.KeyCountAt(2, core.KeyRead)},
		Syntax:    "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
		Summary:   "Stores the union of sorted sets.",
	},
}}

func zcard(z *store.ZSet, _ []string) resp.Reply {
	return resp.Int(int64(z.Len()))
}

func zscore(z *store.ZSet, args []string) resp.Reply {
	return scoreOf(z, args[2])
}

func zmScore(z *store.ZSet, args []string) resp.Reply {
	scores := make([]resp.Reply, 0, len(args)-2)
	for _, m := range args[2:] {
		scores = append(scores, scoreOf(z, m))
	}
	return resp.Array(scores...)
}

func scoreOf(z *store.ZSet, m string) resp.Reply {
	score, ok := z.Score(m)
	if !ok {
		return resp.Null
	}
	return resp.Double(score)
}

func zrank(tx *store.Tx, args []string) resp.Reply { return rank(tx, args, "zrank", false) }

func zrevRank(tx *store.Tx, args []string) resp.Reply { return rank(tx, args, "zrevrank", true) }

func rank(tx *store.Tx, args []string, name string, reverse bool) resp.Reply {
	if len(args) > 4 {
		return errs.Arity(name)
	}
	withScore, missing := len(args) == 4, resp.Null
	if withScore {
		if !handler.IsKeyword(args[3], "WITHSCORE") {
			return errs.Syntax
		}
		missing = resp.NullArray
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	rank, ok := z.Rank(args[2])
	if !ok {
		return missing
	}
	if reverse {
		rank = z.Len() - 1 - rank
	}
	if !withScore {
		return resp.Int(int64(rank))
	}
	return resp.Array(resp.Int(int64(rank)), scoreOf(z, args[2]))
}

func zrem(tx *store.Tx, args []string) resp.Reply {
	if tx.Type(args[1]) == store.NoneType {
		return resp.Int(0)
	}
	z, err := tx.MakeZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	removed := int64(0)
	for _, m := range args[2:] {
		if z.Remove(m) {
			removed++
		}
	}
	if removed > 0 {
		core.Notify(tx, core.ZSetEvents, "zrem", args[1])
		core.NotifyIfEmpty(tx, args[1], z.Len())
	}
	return resp.Int(removed)
}

// zscan checks in Redis's order: cursor, key, options. A score is text, as in
// Redis, also in RESP3.
func zscan(tx *store.Tx, args []string) resp.Reply {
	if _, ok := handler.ParseCursor(args[2]); !ok {
		return errs.InvalidCursor
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if z == nil {
		return handler.ScanReply(0, nil)
	}
	args, noScores := handler.CutScanFlag(tx, args, "NOSCORES")
	o, refusal := handler.ParseMemberScan(args)
	if refusal.IsError() {
		return refusal
	}
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	pattern := glob.NewMatcher(tx, o.Pattern)
	next := handler.ScanPage(tx, o, z.Scan, func(m string, score float64) {
		switch {
		case !pattern.Fits(m):
		case noScores:
			found.AddBulk(m)
		default:
			found.AddBulk(m)
			found.AddBulk(resp.FormatDouble(score))
		}
	})
	return pattern.Reply(handler.ScanReply(next, found.Reply().Elems))
}
