package hashes

import (
	"math"

	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// fieldParts says what a reply shows of every field.
type fieldParts struct{ names, values bool }

func hkeys(tx *store.Tx, args []string) resp.Reply {
	return allFields(tx, args[1], fieldParts{names: true}, resp.ArrayKind)
}

func hvals(tx *store.Tx, args []string) resp.Reply {
	return allFields(tx, args[1], fieldParts{values: true}, resp.ArrayKind)
}

func hgetAll(tx *store.Tx, args []string) resp.Reply {
	return allFields(tx, args[1], fieldParts{names: true, values: true}, resp.MapKind)
}

func allFields(tx *store.Tx, key string, parts fieldParts, kind resp.Kind) resp.Reply {
	h, err := tx.Hash(key)
	if err != nil {
		return errs.FromStore(err)
	}
	return parts.all(tx, h, kind)
}

func (p fieldParts) all(tx *store.Tx, h *store.Hash, kind resp.Kind) resp.Reply {
	size := h.Len()
	if p.names && p.values {
		size *= 2
	}
	shown := handler.NewReply(tx, kind, size)
	h.Each(func(field, value string) bool {
		p.add(&shown, field, value)
		return true
	})
	return shown.Reply()
}

func (p fieldParts) add(to *resp.Builder, field, value string) {
	if p.names {
		to.AddBulk(field)
	}
	if p.values {
		to.AddBulk(value)
	}
}

// size is the number of bytes that a field takes in a reply.
func (p fieldParts) size(field, value string) int {
	n := 0
	if p.names {
		n += len(field)
	}
	if p.values {
		n += len(value)
	}
	return n
}

func hrandField(tx *store.Tx, args []string) resp.Reply {
	if len(args) > 2 {
		return hrandFields(tx, args)
	}
	h, err := tx.Hash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if h == nil {
		return resp.Null
	}
	field, _ := h.At(tx.Intn(h.Len()))
	return resp.Bulk(field)
}

func hrandFields(tx *store.Tx, args []string) resp.Reply {
	count, refusal := handler.ParseSampleCount(args[2])
	if refusal.IsError() {
		return refusal
	}
	parts, kind := fieldParts{names: true}, resp.ArrayKind
	if len(args) > 3 {
		if len(args) > 4 || !handler.IsKeyword(args[3], "WITHVALUES") {
			return errs.Syntax
		}
		if max(count, -count) > math.MaxInt64/2 { // Redis doubles it
			return errs.OutOfRange
		}
		parts.values, kind = true, resp.PairsKind
	}
	h, err := tx.Hash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	switch {
	case h == nil:
		return resp.Array()
	case count >= int64(h.Len()):
		return parts.all(tx, h, kind)
	}
	var drawn []int
	at := h.Indexer()
	if count >= 0 {
		drawn = handler.Sample(tx, h.Len(), count)
	} else if drawn, refusal = handler.SampleRepeats(tx, h.Len(), -count, func(i int) int { return parts.size(at(i)) }); refusal.IsError() {
		return refusal
	}
	found := handler.NewReply(tx, kind, len(drawn))
	for _, i := range drawn {
		field, value := at(i)
		parts.add(&found, field, value)
	}
	return found.Reply()
}

// hscan checks in Redis's order: cursor, key, options.
func hscan(tx *store.Tx, args []string) resp.Reply {
	if _, ok := handler.ParseCursor(args[2]); !ok {
		return errs.InvalidCursor
	}
	h, err := tx.Hash(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if h == nil {
		return handler.ScanReply(0, nil)
	}
	args, noValues := handler.CutScanFlag(tx, args, "NOVALUES")
	o, refusal := handler.ParseMemberScan(args)
	if refusal.IsError() {
		return refusal
	}
	found := handler.NewReply(tx, resp.ArrayKind, 0)
	pattern := glob.NewMatcher(tx, o.Pattern)
	next := handler.ScanPage(tx, o, h.Scan, func(field, value string) {
		switch {
		case !pattern.Fits(field):
		case noValues:
			found.AddBulk(field)
		default:
			found.AddBulk(field)
			found.AddBulk(value)
		}
	})
	return pattern.Reply(handler.ScanReply(next, found.Reply().Elems))
}
