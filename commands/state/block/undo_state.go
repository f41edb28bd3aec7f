package block

import (
	"cmp"
	"iter"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/store"
)

// From feature version 9, an undo is in store.Waiting, and holds a permit on each of its keys
// (store.Tx.PermitReturn). It applies only while it has them all, and in the database that has them.
//
// An older undo has no permit. It is in the companion database (store.Tx.Reserved), so that FLUSHDB discards
// it and SWAPDB moves it.

// putUndo stores the undo of a command that has run on tx.
func putUndo(tx *store.Tx, place string, u *undo) {
	home := tx.Reserved()
	if u.permit != "" {
		home = tx.On(store.Waiting)
	}
	home.Set(undoPrefix+place, u.encode())
}

// findUndo returns a waiter's undo or nil, and the database in which it applies or nil.
func findUndo(root *store.Tx, place string) (*store.Tx, *undo) {
	if text, ok, _ := root.On(store.Waiting).Get(undoPrefix + place); ok {
		return resolveUndo(root, text)
	}
	for tx := range withHiddenState(root) {
		if text, ok, _ := tx.Reserved().Get(undoPrefix + place); ok {
			return resolveUndo(tx, text)
		}
	}
	return nil, nil
}

// resolveUndo decodes an undo, and returns the database in which it applies: tx for one without a permit,
// and nil if one of its keys was removed.
func resolveUndo(tx *store.Tx, text string) (*store.Tx, *undo) {
	u := parseUndo(text)
	if u.permit == "" {
		return tx, u
	}
	for db := range withHiddenState(tx) {
		if u.isPermittedIn(db) {
			u.deadline, _ = db.ReturnPermit(u.keys[0], u.permit)
			return db, u
		}
	}
	return nil, u
}

// deleteUndo deletes the record of an undo, but not its permits.
func deleteUndo(tx *store.Tx, place string, u *undo) {
	if u.permit != "" {
		tx.On(store.Waiting).Delete(undoPrefix + place)
	} else {
		tx.Reserved().Delete(undoPrefix + place)
	}
}

// dropUndo deletes a waiter's undo, if it has one, with its permits.
func dropUndo(root *store.Tx, place string) {
	if tx, u := findUndo(root, place); u != nil {
		deleteUndo(cmp.Or(tx, root), place, u)
		u.endPermits(root)
	}
}

// takePermits follows the command, which has run on tx.
func (u *undo) takePermits(tx *store.Tx, id string) {
	u.permit = id
	for _, key := range u.keys {
		tx.PermitReturn(key, id)
	}
	if u.deadline != 0 && tx.Type(u.keys[0]) == store.NoneType {
		tx.LimitReturns(u.keys[0], u.deadline)
	}
	tx.Done()
}

func (u *undo) isPermittedIn(tx *store.Tx) bool {
	for _, key := range u.keys {
		deadline, ok := tx.ReturnPermit(key, u.permit)
		if expired := deadline != 0 && deadline <= tx.Now(); !ok || expired {
			return false
		}
	}
	return true
}

func (u *undo) endPermits(root *store.Tx) {
	if u.permit == "" {
		return
	}
	for _, key := range u.keys {
		endPermit(root, key, u.permit)
	}
}

func endPermit(root *store.Tx, key, id string) {
	if root.Holds().Has(key) {
		commands.Defer(root.On(0), key, []string{logcmd.AfterHold, endPermitStep, encodeRecord([]string{key, id})})
		return
	}
	for tx := range withHiddenState(root) {
		tx.EndReturnPermit(key, id)
	}
	root.Done()
}

// withHiddenState yields the clients' databases whose companion is not empty.
func withHiddenState(root *store.Tx) iter.Seq[*store.Tx] {
	return func(yield func(*store.Tx) bool) {
		for db := range store.Databases {
			if tx := root.On(db); tx.Reserved().Len() > 0 && !yield(tx) {
				return
			}
		}
	}
}
