package strs

import (
	"math"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func incr(tx *store.Tx, args []string) resp.Reply { return addInt(tx, args[1], 1) }
func decr(tx *store.Tx, args []string) resp.Reply { return addInt(tx, args[1], -1) }

func incrBy(tx *store.Tx, args []string) resp.Reply {
	n, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	return addInt(tx, args[1], n)
}

func decrBy(tx *store.Tx, args []string) resp.Reply {
	n, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if n == math.MinInt64 { // has no positive counterpart
		return errDecrOverflow
	}
	return addInt(tx, args[1], -n)
}

func addInt(tx *store.Tx, key string, by int64) resp.Reply {
	v, exists, err := tx.Get(key)
	if err != nil {
		return errs.FromStore(err)
	}
	n := int64(0)
	if exists {
		var ok bool
		if n, ok = core.ParseInt(v); !ok {
			return errs.NotInteger
		}
	}
	if by > 0 && n > math.MaxInt64-by || by < 0 && n < math.MinInt64-by {
		return errs.Overflow
	}
	n += by
	var digits [20]byte
	tx.Put(key, core.UnsafeString(strconv.AppendInt(digits[:0], n, 10)))
	core.Notify(tx, core.StringEvents, "incrby", key)
	return resp.Int(n)
}

func incrByFloat(tx *store.Tx, args []string) resp.Reply {
	v, exists, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if !exists {
		v = "0"
	}
	old, ok1 := handler.ParseLongDouble(v)
	by, ok2 := handler.ParseLongDouble(args[2])
	if !ok1 || !ok2 {
		return errs.NotFloat
	}
	sum, ok := handler.AddLongDouble(old, by)
	if !ok {
		return errs.NaNOrInf
	}
	text := handler.FormatLongDouble(sum)
	tx.Put(args[1], text)
	core.Notify(tx, core.StringEvents, "incrbyfloat", args[1])
	return resp.Bulk(text)
}
