package lock

import (
	"strconv"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// namesToken reports whether the option TOKEN is at a position.
func namesToken(tx *store.Tx, args []string, at int) bool {
	return len(args) > at+1 && handler.IsKeyword(args[at], "TOKEN") && tx.FeatureVersion() >= store.FeatureV5
}

func isToken(text string) bool {
	n, ok := handler.ParseInt(text)
	return ok && n > 0
}

func hasToken(h store.Holder, text string) bool { return strconv.FormatUint(h.Token, 10) == text }

// renew is "LOCK name owner ttl-ms TOKEN token [DETACH]". Without DETACH or a lease it can only postpone the end
// of that one hold, so it is harmless however late it arrives.
func renew(tx *store.Tx, args []string) resp.Reply {
	r, refusal := parseLock(args[:4], tx.Now())
	detach := len(args) == 7 && handler.IsKeyword(args[6], "DETACH")
	held, err := tx.Lock(args[1])
	h, holds := held.Holder(r.owner)
	switch {
	case refusal.IsError():
		return refusal
	case !isToken(args[5]):
		return errLockToken
	case len(args) > 6 && !detach:
		return errs.Option("LOCK", args[6])
	case err != nil:
		return errs.FromStore(err)
	case !holds || !hasToken(h, args[5]):
		return resp.Null
	}
	l, _ := tx.MakeLock(r.name)
	old, end := tx.WallTime(l.MemberExpiry(r.owner)), core.HoldExpiry(tx, r.ttlMillis)
	rebinds := detach || tx.Lease() != ""
	if rebinds {
		l.Claim(r.owner)
	}
	if rebinds || old != 0 && old < tx.WallTime(end) {
		l.SetMemberExpiry(r.owner, end)
	}
	return resp.Int(int64(h.Token))
}
