package strs

import (
	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func getRange(tx *store.Tx, args []string) resp.Reply {
	start, ok1 := handler.ParseInt(args[2])
	end, ok2 := handler.ParseInt(args[3])
	if !ok1 || !ok2 {
		return errs.NotInteger
	}
	v, _, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if start < 0 && end < 0 && start > end {
		return resp.Bulk("")
	}
	// Unlike in a list's range, an end before the first byte means the first byte:
	// GETRANGE key 0 -100 returns one byte of any string.
	if size := int64(len(v)); end < -size {
		end = 0
	}
	from, to := handler.ClampRange(start, end, len(v))
	return resp.Bulk(v[from:to])
}

func setRange(tx *store.Tx, args []string) resp.Reply {
	offset, ok := handler.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if offset < 0 {
		return errOffsetRange
	}
	v, _, err := tx.Get(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	part := args[3]
	if part == "" {
		return resp.Int(int64(len(v)))
	}
	if offset > handler.MaxString-int64(len(part)) {
		return errStringSize
	}
	at := int(offset)
	text, b := handler.ZeroExtend(args[1], v, at+len(part)) // what lies between is zero bytes
	copy(b[at:], part)
	tx.PutText(core.UnsafeString(text), len(args[1]))
	core.Notify(tx, core.StringEvents, "setrange", args[1])
	return resp.Int(int64(len(b)))
}
