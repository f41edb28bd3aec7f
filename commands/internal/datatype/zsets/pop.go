package zsets

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

func zpopMin(tx *store.Tx, args []string) resp.Reply { return zpop(tx, args, false) }

func zpopMax(tx *store.Tx, args []string) resp.Reply { return zpop(tx, args, true) }

// zpop without a count returns a flat array in both protocols; with one, it returns
// pairs.
func zpop(tx *store.Tx, args []string, highest bool) resp.Reply {
	if len(args) > 3 {
		return errs.Syntax
	}
	count, kind := int64(1), resp.ArrayKind
	if len(args) == 3 {
		var ok bool
		if count, ok = core.ParseInt(args[2]); !ok || count < 0 {
			return errs.NotPositive
		}
		kind = resp.PairsKind
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if z == nil || count == 0 {
		return resp.Array()
	}
	z, _ = tx.MakeZSet(args[1]) // it is a sorted set
	popped := memberList{handler.NewReply(tx, kind, 2*int(min(count, int64(z.Len())))), true}
	for _, at := range popRanks(tx, z, highest, count) {
		popped.add(at.Member, at.Score)
	}
	notifyZPop(tx, args[1], z, highest)
	return popped.Reply()
}

func zremRangeByRank(tx *store.Tx, args []string) resp.Reply {
	return removeSpan(tx, args, "zremrangebyrank", zrangeOptions{kind: byRank})
}

func zremRangeByScore(tx *store.Tx, args []string) resp.Reply {
	return removeSpan(tx, args, "zremrangebyscore", zrangeOptions{kind: byScore})
}

func zremRangeByLex(tx *store.Tx, args []string) resp.Reply {
	return removeSpan(tx, args, "zremrangebylex", zrangeOptions{kind: byLex})
}

func removeSpan(tx *store.Tx, args []string, event string, o zrangeOptions) resp.Reply {
	span, refusal := o.parseSpan(tx, args[2], args[3])
	if refusal.IsError() {
		return refusal
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	from, to := span(z)
	if o.spansAll(args[2], args[3]) {
		tx.RevokeReturns(args[1])
	}
	if from == to {
		return resp.Int(0)
	}
	left := z.Len() - (to - from)
	if tx.FeatureVersion() >= features.V5 {
		tx.RemoveRanks(args[1], from, to)
	} else {
		removeRanksV4(tx, args[1], z, from, to)
	}
	core.Notify(tx, core.ZSetEvents, event, args[1])
	core.NotifyIfEmpty(tx, args[1], left)
	return resp.Int(int64(to - from))
}

// spansAll reports whether a valid range covers every sorted set.
func (o zrangeOptions) spansAll(first, second string) bool {
	switch o.kind {
	case byRank:
		return first == "0" && second == "-1"
	case byScore:
		r, _ := parseScoreRange(first, second)
		return r == scoreRange{min: math.Inf(-1), max: math.Inf(1)}
	}
	return first == "-" && second == "+"
}

// removeRanksV4 has the charges of feature version 4.
func removeRanksV4(tx *store.Tx, key string, z *store.ZSet, from, to int) {
	var members []string
	z.Range(from, to, func(m string, _ float64) bool {
		members = handler.Append(tx, members, m)
		return true
	})
	z, _ = tx.MakeZSet(key) // it is a sorted set
	for _, m := range members {
		z.Remove(m)
	}
}

func zrandMember(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 2 {
		return zrandMembers(tx, args)
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if z == nil {
		return resp.Null
	}
	m, _ := z.At(tx.Intn(z.Len()))
	return resp.Bulk(m)
}

func zrandMembers(tx *store.Tx, args []string) resp.Reply {
	count, refusal := handler.ParseSampleCount(args[2])
	if refusal.IsError() {
		return refusal
	}
	withScores := len(args) > 3
	if withScores && (len(args) > 4 || !handler.IsKeyword(args[3], "WITHSCORES")) {
		return errs.Syntax
	}
	if withScores && max(count, -count) > math.MaxInt64/2 { // Redis doubles it
		return errs.OutOfRange
	}
	z, err := tx.ZSet(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if z == nil {
		return resp.Array()
	}
	drawn, refusal := handler.Draw(tx, z.Len(), count, func(i int) int {
		m, _ := z.At(i)
		return len(m)
	})
	if refusal.IsError() {
		return refusal
	}
	return pickedRanks(tx, z, drawn, withScores)
}

func pickedRanks(tx *store.Tx, z *store.ZSet, ranks []int, withScores bool) resp.Reply {
	found := newMemberList(tx, len(ranks), withScores)
	for _, rank := range ranks {
		found.add(z.At(rank))
	}
	return found.Reply()
}

func notifyZPop(tx *store.Tx, key string, z *store.ZSet, highest bool) {
	name := "zpopmin"
	if highest {
		name = "zpopmax"
	}
	core.Notify(tx, core.ZSetEvents, name, key)
	core.NotifyIfEmpty(tx, key, z.Len())
}
