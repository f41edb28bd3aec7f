package handler

import (
	"encoding/binary"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/resp"
	"coordd/store"
)

// DeleteKey deletes a key and reports whether it was there.
func DeleteKey(tx *store.Tx, key string) bool {
	if !tx.Delete(key) {
		return false
	}
	core.Notify(tx, core.GenericEvents, "del", key)
	return true
}

// WithValue returns the handler of a command that only reads the value of its first key. open is
// the method of store.Tx for the value's type. For a missing key, read gets nil.
func WithValue[V any](open func(*store.Tx, string) (V, error), read func(v V, args []string) resp.Reply) func(*store.Tx, []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		v, err := open(tx, args[1])
		if err != nil {
			return errs.FromStore(err)
		}
		return read(v, args)
	}
}

// MustCutUvarint splits a leading uvarint off stored state, and panics if there is
// none.
func MustCutUvarint(text string) (n uint64, rest string) {
	n, size := binary.Uvarint([]byte(text[:min(len(text), binary.MaxVarintLen64)]))
	if size <= 0 {
		panic("commands: corrupt varint in stored state")
	}
	return n, text[size:]
}

// MaxString is the size in bytes that no string may grow beyond (Redis's
// proto-max-bulk-len). It is a constant because all nodes must agree on it.
const MaxString = 512 << 20
