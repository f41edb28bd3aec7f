package zsets

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// zmpopOptions holds the arguments of ZMPOP.
type zmpopOptions struct {
	keys    []string
	highest bool
	count   int64
}

// parseZMPop reads from numkeys on.
func parseZMPop(args []string) (o zmpopOptions, refusal resp.Reply) {
	n, ok := core.ParseInt(args[0])
	if !ok || n <= 0 {
		return o, errs.NumKeys
	}
	if n >= int64(len(args)-1) { // MIN or MAX is missing
		return o, errs.Syntax
	}
	o.keys = args[1 : 1+n]
	o.highest = handler.IsKeyword(args[1+n], "MAX")
	if !o.highest && !handler.IsKeyword(args[1+n], "MIN") {
		return o, errs.Syntax
	}
	o.count, refusal = handler.ParsePopCount(args[2+n:])
	return o, refusal
}

func zmpop(tx *store.Tx, args []string) resp.Reply {
	o, refusal := parseZMPop(args[1:])
	if refusal.IsError() {
		return refusal
	}
	return o.pop(tx)
}

// pop stops at the first key that is a sorted set, or that is something else.
// Its pairs are arrays in both protocols.
func (o zmpopOptions) pop(tx *store.Tx) resp.Reply {
	key, ok := handler.FirstExisting(tx, o.keys)
	if !ok {
		return resp.NullArray
	}
	z, err := tx.MakeZSet(key)
	if err != nil {
		return errs.FromStore(err)
	}
	popped := popRanks(tx, z, o.highest, o.count)
	pairs := handler.NewReply(tx, resp.ArrayKind, len(popped))
	for _, at := range popped {
		pairs.Add(resp.Array(resp.Bulk(at.Member), resp.Double(at.Score)))
	}
	notifyZPop(tx, key, z, o.highest)
	return resp.Array(resp.Bulk(key), pairs.Reply())
}

// popRanks takes members from one end, at most count.
func popRanks(tx *store.Tx, z *store.ZSet, highest bool, count int64) []Scored {
	const scoredBytes = 24
	n := int(min(count, int64(z.Len())))
	tx.Account().Allocate(n * scoredBytes)
	popped := make([]Scored, n)
	for i := range popped {
		rank := 0
		if highest {
			rank = z.Len() - 1
		}
		m, score := z.At(rank)
		z.Remove(m)
		popped[i] = Scored{m, score}
	}
	return popped
}
