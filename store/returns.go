package store

import (
	"strconv"

	"coordd/internal/hiddenkey"
	"coordd/store/internal/trie"
)

// A blocking command takes its elements before its client is known to be connected, so they may have to
// return. A permit says that they still can. It is a field of a hash that belongs to the key, and so
// outlasts the key's last element, and is moved, copied, flushed and swapped with the key.
//
// Whatever removes or replaces the key as a whole revokes its permits. Taking its last element does not.
// The value of a permit is the deadline (Unix ms) that the key had when it was emptied, or 0.

// PermitReturn adds a permit to a key, which need not exist.
func (tx *Tx) PermitReturn(key, id string) {
	permits, _ := tx.Reserved().MakeHash(hiddenkey.PermitsPrefix + key)
	permits.Put(id, "0")
}

// ReturnPermit returns the deadline of a permit, which may have passed, or false if the key has no such permit.
func (tx *Tx) ReturnPermit(key, id string) (deadline int64, ok bool) {
	text, ok := tx.Reserved().PeekField(hiddenkey.PermitsPrefix+key, id)
	deadline, _ = strconv.ParseInt(text, 10, 64)
	return deadline, ok
}

// EndReturnPermit removes one permit.
func (tx *Tx) EndReturnPermit(key, id string) {
	if _, ok := tx.ReturnPermit(key, id); ok {
		permits, _ := tx.Reserved().MakeHash(hiddenkey.PermitsPrefix + key)
		permits.Remove(id)
	}
}

// RevokeReturns removes all permits of a key. The store does so when it removes a key that exists. A command
// that would have removed an absent one must call it, because a blocking command may have emptied that.
func (tx *Tx) RevokeReturns(key string) {
	if tx.hasPermits(key) {
		defer tx.Account().SetCounting(tx.Account().SetCounting(false))
		tx.Reserved().Delete(hiddenkey.PermitsPrefix + key)
	}
}

// LimitReturns gives a deadline (Unix ms, or 0 for none) to the permits of a key, except those whose deadline has passed.
func (tx *Tx) LimitReturns(key string, deadline int64) {
	tx.LimitReturnsIf(key, deadline, func(int64) bool { return true })
}

// LimitReturnsIf is LimitReturns for the permits whose present deadline allows it.
func (tx *Tx) LimitReturnsIf(key string, deadline int64, allows func(old int64) bool) {
	if !tx.hasPermits(key) {
		return
	}
	defer tx.Account().SetCounting(tx.Account().SetCounting(false))
	permits, _ := tx.Reserved().MakeHash(hiddenkey.PermitsPrefix + key)
	var valid []string
	permits.Each(func(id, text string) bool {
		if old, _ := strconv.ParseInt(text, 10, 64); (old == 0 || old > tx.Now()) && allows(old) {
			valid = append(valid, id)
		}
		return true
	})
	for _, id := range valid {
		permits.Put(id, strconv.FormatInt(deadline, 10))
	}
}

func (tx *Tx) hasPermits(key string) bool {
	if tx.db.number >= Databases {
		return false
	}
	hidden := tx.Reserved()
	return trie.Len(&hidden.db.keys) > 0 && hidden.stored(hiddenkey.PermitsPrefix+key) != nil
}
