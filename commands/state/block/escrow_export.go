package block

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/store"
)

// RevertEscrows undoes, on a copy, the blocking commands whose replies are still in escrow.
// It copies the keys that they changed in view's database to scratch, which is empty and at
// time 0, and returns their names. RESERVE is left to commands.HiddenItems. The sources of
// commands that later writes have made irreversible are returned as failed.
func RevertEscrows(view, scratch *store.Tx) (changed map[string]bool, failed []string) {
	changed = map[string]bool{}
	for _, u := range undeliveredUndos(view) {
		for _, key := range u.keys {
			if changed[key] {
				continue
			}
			changed[key] = true
			if v, ok := commands.ValueAt(view, key); ok {
				commands.PutValue(scratch, key, &v)
				scratch.Done()
				deadline, _ := view.Deadline(key)
				scratch.SetDeadline(key, deadline)
			}
		}
		recreates := scratch.Type(u.keys[0]) == store.NoneType
		if !u.apply(scratch) {
			failed = append(failed, u.keys[0])
		} else if recreates {
			scratch.SetDeadline(u.keys[0], u.deadline)
		}
	}
	return changed, failed
}

// undeliveredUndos returns the undos of a database's escrows, newest first.
func undeliveredUndos(view *store.Tx) (undos []*undo) {
	var escrowed []*escrow
	collect := func(key string, _ store.Type) bool {
		if place, ok := strings.CutPrefix(key, undoPrefix); ok {
			if e := (escrows{view.On(store.Waiting)}).get(place); e != nil {
				escrowed = append(escrowed, e)
			}
		}
		return true
	}
	view.Reserved().Each(collect)
	view.On(store.Waiting).Each(collect)
	slices.SortFunc(escrowed, func(a, b *escrow) int { return strings.Compare(b.sequence, a.sequence) })
	for _, e := range escrowed {
		if tx, u := findUndo(view, e.place); tx != nil && tx.DB() == view.DB() && u.kind != undoReserve {
			u.dropEndedMembers(view)
			undos = append(undos, u)
		}
	}
	return undos
}
