package lock

import (
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// tokenConflicts are the options that a renewal by token does not take.
var tokenConflicts = []syntax.Conflict{{"TOKEN", "WAIT"}, {"TOKEN", "SHARED"}, {"TOKEN", "PERMITS"}}

// namesToken reports whether the option TOKEN is at a position.
func namesToken(tx *store.Tx, args []string, at int) bool {
	return len(args) > at+1 && handler.IsKeyword(args[at], "TOKEN") && tx.FeatureVersion() >= features.V5
}

func isToken(text string) bool {
	n, ok := core.ParseInt(text)
	return ok && n > 0
}

func hasToken(h store.Holder, text string) bool { return strconv.FormatUint(h.Token, 10) == text }

// renew is "LOCK name owner ttl-ms TOKEN token [EXCLUSIVE] [DETACH]". Without DETACH or a lease it can only postpone
// the end of that one grant, so it is harmless however late it arrives.
func renew(tx *store.Tx, args []string) resp.Reply {
	r, refusal := parseLock(args[:4], tx.Now())
	options := args[6:]
	exclusive := len(options) > 0 && handler.IsKeyword(options[0], "EXCLUSIVE") && tx.FeatureVersion() >= features.V6
	if exclusive {
		options = options[1:]
	}
	detach := len(options) == 1 && handler.IsKeyword(options[0], "DETACH")
	held, err := tx.Lock(args[1])
	h, holds := held.Holder(r.owner)
	switch {
	case refusal.IsError():
		return refusal
	case !isToken(args[5]):
		return errLockToken
	case len(options) > 0 && !detach:
		return errs.Option("LOCK", options[0])
	case err != nil:
		return errs.FromStore(err)
	case !holds, !hasToken(h, args[5]), exclusive && held.Mode() != store.Exclusive:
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
