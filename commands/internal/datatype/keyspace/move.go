package keyspace

import (
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

func rename(tx *store.Tx, args []string) resp.Reply {
	from, to := args[1], args[2]
	t := tx.Type(from)
	if refusal := refuseMove(t, tx.Type(to)); refusal.IsError() {
		return refusal
	}
	if len(to) > len(from) && core.OutOfHeadroom(tx) {
		return errs.OOM
	}
	if from != to {
		tx.RevokeReturns(to)
		renameKey(tx, from, to)
	}
	return resp.OK
}

func renameNX(tx *store.Tx, args []string) resp.Reply {
	from, to := args[1], args[2]
	t, taken := tx.Type(from), tx.Type(to)
	if refusal := refuseMove(t, store.NoneType); refusal.IsError() {
		return refusal
	}
	if taken != store.NoneType {
		return resp.Int(0)
	}
	if len(to) > len(from) && core.OutOfHeadroom(tx) {
		return errs.OOM
	}
	renameKey(tx, from, to)
	return resp.Int(1)
}

func renameKey(tx *store.Tx, from, to string) {
	tx.Rename(from, to)
	core.Notify(tx, core.GenericEvents, "rename_from", from)
	core.Notify(tx, core.GenericEvents, "rename_to", to)
}

// limitedWithLeases puts a fast command under the limits of a request if its key may have attachments, which it copies.
func limitedWithLeases(run func(*store.Tx, []string) resp.Reply) func(*store.Tx, []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		if tx.FeatureVersion() < features.V5 || tx.On(store.Leases).Len() == 0 {
			return run(tx, args)
		}
		return core.RunRequest(&core.Spec{Flags: core.Write}, tx, func() resp.Reply { return run(tx, args) })
	}
}

// refuseMove returns an error if the source or destination is a lock. A renamed lock
// would have a token that its service has never seen, and an overwritten one would
// be released without UNLOCK or DEL.
func refuseMove(from, over store.Type) resp.Reply {
	switch {
	case from == store.NoneType:
		return errs.NoSuchKey
	case from == store.LockType || over == store.LockType:
		return errLockMove
	}
	return resp.Reply{}
}

func copyKey(tx *store.Tx, args []string) resp.Reply {
	from, to := args[1], args[2]
	dst, replace := tx, false
	for i := 3; i < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "REPLACE"):
			replace = true
		case handler.IsKeyword(args[i], "DB") && i+1 < len(args):
			i++
			db, refusal := handler.ParseDB(args[i])
			if refusal.IsError() {
				return refusal
			}
			dst = tx.On(db)
		default:
			return errs.Syntax
		}
	}
	if from == to && dst == tx { // On gives one Tx for each database
		return errSameObject
	}
	return copyTo(tx, dst, from, to, replace)
}

// keepsLease reports whether a user's copy of a key stays attached to a lease, which must be the user's own.
// Only the lease's group knows that. In another, it is enough to have the right to write the source.
func keepsLease(tx *store.Tx, user core.Judge, lease, source string) bool {
	tx.Need(store.NeedsLease, lease)
	record, known, _ := tx.On(store.Leases).Get(lease)
	if !known {
		return core.MayUseKey(user, source, core.Write)
	}
	_, fields, _ := core.DecodeCommand([]byte(record)) // TTL, user and name
	return fields[1] == user.Name()
}

func copyTo(tx, dst *store.Tx, from, to string, replace bool) resp.Reply {
	t := tx.Type(from)
	if t == store.NoneType {
		return resp.Int(0)
	}
	dst.Need(store.NeedsKey, to)
	over := dst.Type(to)
	if over != store.NoneType && !replace {
		return resp.Int(0)
	}
	if refusal := refuseMove(t, over); refusal.IsError() {
		return refusal
	}
	if replace {
		dst.RevokeReturns(to)
	}
	tx.CopyTo(dst, from, to)
	if user, restricted := tx.Caller().(core.Judge); restricted && tx.FeatureVersion() >= features.V5 {
		dst.DetachLeases(to, func(lease string) bool { return !keepsLease(tx, user, lease, from) })
	}
	core.Notify(dst, core.GenericEvents, "copy_to", to)
	return resp.Int(1)
}
