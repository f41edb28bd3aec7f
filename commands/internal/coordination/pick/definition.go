package pick

import (
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

// isPool is the definition that listings and metrics share. store.Tx.IsPool has the replicated facts. The DNS prefix
// is a setting of each node, so the caller says whether it includes the name.
func isPool(tx *store.Tx, name string, included bool) bool {
	exists := tx.Type(name) != store.NoneType // first, because the lookup records expiries
	if tx.FeatureVersion() < features.V8 {
		return exists && (included || looksUsed(tx, name)) || isRemembered(tx, name)
	}
	return tx.IsPool(name) || included && (exists || isRemembered(tx, name))
}

// isUnavailable is for a pool with so many members up. Below feature version 8 the pools include
// sets that only have member TTLs, and may be caches.
func isUnavailable(tx *store.Tx, name string, included bool, up int) bool {
	return up == 0 && (included || tx.IsPool(name) || isLeased(tx, name))
}

// looksUsed reports whether a set or sorted set has PICK state, member TTLs or leases. That was the
// definition below feature version 8, and POOLSCAN without FULL keeps it.
func looksUsed(tx *store.Tx, name string) bool { return isLeased(tx, name) || tx.HasMemberState(name) }

func isLeased(tx *store.Tx, name string) bool {
	return tx.FeatureVersion() >= features.V4 && tx.Attachments().AnyIn(name)
}

func isRemembered(tx *store.Tx, name string) bool {
	return drainsOf(tx, name) != nil || absencesOf(tx, name) != nil
}

// poolDeclare replies 0 if the key does not exist, or is a pool already.
func poolDeclare(tx *store.Tx, args []string) resp.Reply {
	of, refusal := handler.CollectionAt(tx, args[1], true)
	if refusal.IsError() || of == nil {
		return handler.ErrorOrZero(refusal)
	}
	wasPool := tx.IsPool(args[1])
	of.Declare()
	if wasPool {
		return resp.Int(0)
	}
	return resp.Int(1)
}

// poolRetire replies 0 if there was nothing to delete. A key of another type is no obstacle, and stays.
func poolRetire(tx *store.Tx, args []string) resp.Reply {
	pool := args[1]
	if t := tx.Type(pool); t == store.SetType || t == store.ZSetType {
		return errHasMembers
	}
	hadDrains := tx.Reserved().Delete(hiddenkey.DrainsPrefix + pool)
	hadRecords := tx.ForgetAbsences(pool)
	if !hadDrains && !hadRecords {
		return resp.Int(0)
	}
	return resp.Int(1)
}
