package pick

import (
	"cmp"
	"slices"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// pickDone releases tickets and replies with the number that were outstanding.
func pickDone(tx *store.Tx, args []string) resp.Reply {
	ids := make([]uint64, 0, len(args)-2)
	for _, arg := range args[2:] {
		id, ok := core.ParseInt(arg)
		if !ok || id < 0 {
			return errs.Ticket
		}
		ids = append(ids, uint64(id))
	}
	of, refusal := handler.CollectionAt(tx, args[1], true)
	if refusal.IsError() || of == nil {
		return handler.ErrorOrZero(refusal)
	}
	done := int64(0)
	tx.UsingDerived(func() {
		for _, id := range ids {
			if releaseTicket(of, id) {
				done++
			}
		}
	})
	tx.Account().Write(-int(done) * ticketPrice)
	if done > 0 {
		core.Notify(tx, core.GenericEvents, "pickdone", args[1])
	}
	return resp.Int(done)
}

// releaseTicket releases a ticket and keeps cached loads valid.
func releaseTicket(of handler.Collection, id uint64) bool {
	p, _ := of.Derived().(*pool)
	m, ok := of.GiveBack(id)
	if ok && p != nil && p.loads != nil {
		if i := p.find(of, m); i >= 0 {
			p.loads.out[i]--
		}
	}
	return ok
}

// pickMark marks a member DOWN, optionally with a timeout, or UP. Like EXPIRE and
// PERSIST it replies whether it had an effect.
func pickMark(tx *store.Tx, args []string) resp.Reply {
	options, reason := cutReason(tx, args[3:])
	mark, refusal := parseMark(tx, options)
	if refusal.IsError() {
		return refusal
	}
	of, refusal := handler.CollectionAt(tx, args[1], true)
	if refusal.IsError() || of == nil {
		return handler.ErrorOrZero(refusal)
	}
	m := args[2]
	if _, found := of.Weight(m); !found || mark == 0 && of.Standing(m).Mark == 0 {
		return resp.Int(0)
	}
	of.SetMark(m, mark)
	if mark != 0 && tx.FeatureVersion() >= features.V8 {
		explainMark(tx, of, m, reason)
	}
	core.Notify(tx, core.GenericEvents, "pickmark", args[1])
	return resp.Int(1)
}

// cutReason removes "REASON text" from the options after DOWN. reason is nil without it.
func cutReason(tx *store.Tx, options []string) (rest []string, reason *string) {
	if tx.FeatureVersion() < features.V8 || !handler.IsKeyword(options[0], "DOWN") {
		return options, nil
	}
	for at := 1; at+1 < len(options); at += 2 {
		if handler.IsKeyword(options[at], "REASON") {
			return slices.Concat(options[:at], options[at+2:]), &options[at+1]
		}
	}
	return options, nil
}

// explainMark records the cause of a mark. One that is repeated keeps its time, and its reason unless one is given.
// A full node still marks, but takes no reason.
func explainMark(tx *store.Tx, of handler.Collection, m string, reason *string) {
	cause := of.MarkCause(m)
	cause.Since = cmp.Or(cause.Since, tx.Now())
	if reason != nil && !core.OutOfHeadroom(tx) {
		cause.Reason = records.Cut(*reason, records.MaxReason)
	}
	of.SetMarkCause(m, cause)
	of.Declare()
}

// parseMark reads "DOWN [PX ms] | UP".
func parseMark(tx *store.Tx, args []string) (mark int64, refusal resp.Reply) {
	switch {
	case len(args) == 1 && handler.IsKeyword(args[0], "UP"):
		return 0, refusal
	case len(args) == 1 && handler.IsKeyword(args[0], "DOWN"):
		return store.Down, refusal
	case len(args) == 3 && handler.IsKeyword(args[0], "DOWN") && handler.IsKeyword(args[1], "PX"):
		ms, ok := core.ParseInt(args[2])
		if !ok || ms <= 0 || ms > maxPickPX {
			return 0, errPickPX
		}
		return tx.ExpiryIn(store.LeaseClock, ms).At, refusal
	}
	return 0, errs.Option("PICKMARK", args[oddMark(args)])
}

// oddMark returns the first invalid argument after the member.
func oddMark(args []string) int {
	switch down := handler.IsKeyword(args[0], "DOWN"); {
	case len(args) == 1 || !down && !handler.IsKeyword(args[0], "UP"):
		return 0
	case down && len(args) > 3 && handler.IsKeyword(args[1], "PX"):
		return 3
	}
	return 1
}

// poolConvert replies 0 if there is no set to convert.
func poolConvert(tx *store.Tx, args []string) resp.Reply {
	switch tx.Type(args[1]) {
	case store.NoneType, store.ZSetType:
		return resp.Int(0)
	case store.SetType:
		tx.SortSet(args[1])
		core.Notify(tx, core.GenericEvents, "poolconvert", args[1])
		return resp.Int(1)
	}
	return errs.WrongType
}
