package store

import (
	"coordd/internal/features"
	"coordd/store/internal/dict"
	"coordd/store/internal/packed"
	"coordd/store/internal/trie"
)

// Most locks are taken by one holder and released again. From feature version 9, both work on the compact form, and
// build no collection. Whether they may depends only on replicated state, since they give versions at other moments than Done.

// maxPackedLockNames leaves room for the numbers of a compact lock.
const maxPackedLockNames = packed.MaxBytes - 64

// MayPackLock reports whether PutLock and DeleteLock apply to a lock of one owner. They tell no watch or lease.
func (tx *Tx) MayPackLock(key, owner string) bool {
	return tx.FeatureVersion() >= features.V9 && len(key)+len(owner) <= maxPackedLockNames && tx.newTap(key, &markers[LockType]) == nil
}

// PutLock makes an absent key a lock that has one holder from now on. It requires MayPackLock.
func (tx *Tx) PutLock(key string, mode LockMode, h Holder, lease Expiry) {
	pos, _ := tx.live(key) // removes one that is due
	tx.account().Write(keyPrice + len(key))
	tx.account().Write(memberPrice + len(h.Owner))
	text := appendSoleHolder(append(make([]byte, 0, 256), key...), mode, h.Owner, grant{h.Token, h.Permits, tx.Now()}, lease)
	e := entry{text: string(text), keyLen: uint32(len(key)), obj: &markers[LockType], version: tx.nextVersion()}
	trie.Put(&tx.db.keys, pos, e.Name(), e)
	if lease.At != 0 {
		tx.db.lapses[lease.Clock].Add(lease.At, pos)
		tx.turn.timed = true
	}
	tx.s.remade(tx.db, pos, e.version)
	tx.turn.makes(tx.db, e.Name())
	tx.turn.touch(tx.db, e.Name(), false)
}

// SoleHolder returns the holder of a lock that has just one.
func (tx *Tx) SoleHolder(key string) (h Holder, ok bool) {
	switch e := tx.find(key); {
	case e == nil || e.kind() != LockType:
	case e.compact():
		_, owner, g, _ := parseSoleHolder(e.value())
		return g.holder(owner), true
	case e.obj.self.Len() == 1:
		only := dict.At(&e.obj.self.(*Lock).holders, 0)
		return only.Value.holder(only.Key), true
	}
	return Holder{}, false
}

// DeleteLock releases a lock for its SoleHolder. It requires MayPackLock.
func (tx *Tx) DeleteLock(key, owner string) {
	tx.mustWrite()
	tx.account().Remove(1, keyPrice+len(key)+memberPrice+len(owner))
	pos := tx.position(key)
	tx.drop(tx.db, pos, trie.Get(&tx.db.keys, pos, key))
	tx.s.compactor.forget(pos)
	tx.turn.timed = true
}

func appendSoleHolder(b []byte, mode LockMode, owner string, g grant, lease Expiry) []byte {
	b = packed.AppendInt(append(b, byte(lease.Clock)), lease.At)
	b = packed.AppendString(append(b, byte(mode)), owner)
	return packed.AppendInt(packed.AppendUint(packed.AppendUint(b, g.token), g.permits), g.since)
}

func parseSoleHolder(value string) (mode LockMode, owner string, g grant, lease Expiry) {
	r := packed.Reader{Text: value}
	lease = Expiry{Clock(r.Uint()), r.Int()}
	mode, owner = LockMode(r.Uint()), r.Next()
	return mode, owner, grant{r.Uint(), r.Uint(), r.Int()}, lease
}
