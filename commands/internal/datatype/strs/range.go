package strs

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

func getRange(tx *store.Tx, args []string) resp.Reply {
	start, ok1 := core.ParseInt(args[2])
	end, ok2 := core.ParseInt(args[3])
	if !ok1 || !ok2 {
		return errs.NotInteger
	}
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if start < 0 && end < 0 && start > end {
		return resp.Bulk("")
	}
	// Unlike in a list's range, an end before the first byte means the first byte:
	// GETRANGE key 0 -100 returns one byte of any string.
	if size := int64(v.Len()); end < -size {
		end = 0
	}
	from, to := handler.ClampRange(start, end, v.Len())
	return resp.Bulk(v.Slice(from, to))
}

func setRange(tx *store.Tx, args []string) resp.Reply {
	offset, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if offset < 0 {
		return errOffsetRange
	}
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	part := args[3]
	if part == "" {
		return resp.Int(int64(v.Len()))
	}
	if offset > handler.MaxString-int64(len(part)) {
		return errStringSize
	}
	size := max(v.Len(), int(offset)+len(part))
	if !core.MayGrowV3(tx, size-v.Len()) {
		return errs.OverBudget
	}
	tx.PatchString(args[1], store.Patch{Offset: int(offset), Data: part})
	core.Notify(tx, core.StringEvents, "setrange", args[1])
	return resp.Int(int64(size))
}

func strLen(tx *store.Tx, args []string) resp.Reply {
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	return resp.Int(int64(v.Len()))
}

func appendString(tx *store.Tx, args []string) resp.Reply {
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	size := v.Len() + len(args[2])
	if size > handler.MaxString {
		return errStringSize
	}
	tx.PatchString(args[1], store.Patch{Offset: v.Len(), Data: args[2]})
	core.Notify(tx, core.StringEvents, "append", args[1])
	return resp.Int(int64(size))
}
