package lock

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// lockRequest holds the arguments of LOCK.
type lockRequest struct {
	name, owner string
	ttlMillis   int64
	mode        store.LockMode
	permits     uint64 // maximum number of holders in mode Permits, otherwise 0
	modeTwice   bool   // SHARED or PERMITS was repeated
	waits       bool
	waitMillis  int64 // 0: forever
}

// parseLock reads LOCK's arguments at log time now (ms).
func parseLock(args []string, now int64) (r lockRequest, refusal resp.Reply) {
	r = lockRequest{name: args[1], owner: args[2]}
	if r.owner == "" {
		return r, errLockOwner
	}
	var ok bool
	r.ttlMillis, ok = core.ParseInt(args[3])
	if !ok || r.ttlMillis <= 0 || r.ttlMillis > math.MaxInt64-now {
		return r, errLockTTL
	}
	for i := 4; i < len(args); i++ {
		word, value := args[i], ""
		if i+1 < len(args) {
			value = args[i+1]
		}
		switch {
		case handler.IsKeyword(word, "WAIT") && i+1 < len(args) && !r.waits:
			i++
			r.waitMillis, r.waits = core.ParseInt(value)
			if !r.waits || r.waitMillis < 0 {
				return r, errLockWait
			}
		case handler.IsKeyword(word, "SHARED"):
			refusal = r.setMode(store.Shared)
		case handler.IsKeyword(word, "PERMITS") && i+1 < len(args):
			i++
			n, ok := core.ParseInt(value)
			if !ok || n <= 0 {
				return r, errLockPermits
			}
			r.permits = uint64(n)
			refusal = r.setMode(store.Permits)
		default:
			return r, errs.Option("LOCK", word)
		}
		if refusal.IsError() {
			return r, refusal
		}
	}
	return r, resp.Reply{}
}

func (r *lockRequest) setMode(m store.LockMode) (refusal resp.Reply) {
	if r.mode != store.Exclusive {
		r.modeTwice = r.mode == m
		return errLockMode
	}
	r.mode = m
	return resp.Reply{}
}

// fits reports whether the request is compatible with the other holders.
func (r lockRequest) fits(held *store.Lock) bool {
	others := held.Len()
	_, holds := held.Holder(r.owner)
	if holds {
		others--
	}
	renews := holds && r.mode == held.Mode()
	return renews || r.sharing().fits(held.Mode(), others)
}

// renews reports whether the owner is a holder and can be answered without waiting.
func (r lockRequest) renews(held *store.Lock) bool {
	_, holds := held.Holder(r.owner)
	return holds && r.fits(held)
}

// take grants a compatible request. A renewal or a downgrade from exclusive keeps
// its token. Any other mode change gets a new one, because other owners may have
// been granted the lock in between.
func (r lockRequest) take(tx *store.Tx, held *store.Lock) (token uint64) {
	if held == nil && tx.MayPackLock(r.name, r.owner) {
		token = tx.NextToken()
		tx.PutLock(r.name, r.mode, store.Holder{Owner: r.owner, Token: token, Permits: r.permits}, r.expiry(tx))
		announce(tx, r.name, token)
		return token
	}
	l, _ := tx.MakeLock(r.name) // the type was checked
	h, holds := l.Holder(r.owner)
	isNew := !holds || l.Mode() != r.mode && l.Mode() != store.Exclusive
	if isNew {
		h.Token = tx.NextToken()
		announce(tx, r.name, h.Token)
	}
	l.SetMode(r.mode)
	l.Hold(store.Holder{Owner: r.owner, Token: h.Token, Permits: r.permits})
	if isNew && tx.FeatureVersion() >= features.V7 {
		l.SetSince(r.owner, tx.Now())
	}
	l.SetMemberExpiry(r.owner, r.expiry(tx))
	return h.Token
}

func (r lockRequest) expiry(tx *store.Tx) store.Expiry { return core.HoldExpiry(tx, r.ttlMillis) }

// announce follows a grant with a new token.
func announce(tx *store.Tx, name string, token uint64) {
	fence.NoteGrant(tx, name, token)
	core.Notify(tx, core.GenericEvents, "lock", name)
}

// BlockTimeout reports whether a LOCK blocks, and for how long.
func BlockTimeout(args []string) (ms int64, waits bool, refusal resp.Reply) {
	if len(args) > 4 && handler.IsKeyword(args[4], "TOKEN") { // parseLock would format an error for each renewal
		return 0, false, resp.Reply{}
	}
	r, refusal := parseLock(args, 0)
	return r.waitMillis, r.waits, refusal
}
