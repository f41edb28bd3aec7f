package hashes

import (
	"math"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func hincrBy(tx *store.Tx, args []string) resp.Reply {
	by, ok := core.ParseInt(args[3])
	if !ok {
		return errs.NotInteger
	}
	v, refusal := numberField(tx, args[1], args[2])
	if refusal.IsError() {
		return refusal
	}
	n, ok := core.ParseInt(v)
	if !ok {
		return errHashNotInteger
	}
	if by > 0 && n > math.MaxInt64-by || by < 0 && n < math.MinInt64-by {
		return errs.Overflow
	}
	n += by
	h, _ := tx.MakeHash(args[1]) // it is a hash, or absent
	h.Put(args[2], strconv.FormatInt(n, 10))
	core.NotifyFields(tx, "hincrby", args[1], args[2])
	return resp.Int(n)
}

func hincrByFloat(tx *store.Tx, args []string) resp.Reply {
	by, ok := handler.ParseLongDouble(args[3])
	if !ok {
		return errs.NotFloat
	}
	if by.IsInf() {
		return errIncrementInf
	}
	v, refusal := numberField(tx, args[1], args[2])
	if refusal.IsError() {
		return refusal
	}
	old, ok := handler.ParseLongDouble(v)
	if !ok {
		return errHashNotFloat
	}
	sum, ok := handler.AddLongDouble(old, by)
	if !ok {
		return errs.NaNOrInf
	}
	text := handler.FormatLongDouble(sum)
	h, _ := tx.MakeHash(args[1]) // it is a hash, or absent
	h.Put(args[2], text)
	core.NotifyFields(tx, "hincrbyfloat", args[1], args[2])
	return resp.Bulk(text)
}

// numberField reads a field that counts: where it is missing it is 0.
func numberField(tx *store.Tx, key, field string) (string, resp.Reply) {
	h, err := tx.Hash(key)
	if err != nil {
		return "", errs.FromStore(err)
	}
	if v, exists := h.Get(field); exists {
		return v, resp.Reply{}
	}
	return "0", resp.Reply{}
}
