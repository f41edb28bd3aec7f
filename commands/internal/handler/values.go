package handler

import (
	"encoding/binary"
	"unsafe"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// DeleteKey deletes a key and reports whether it was there.
func DeleteKey(tx *store.Tx, key string) bool {
	tx.RevokeReturns(key)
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

// Append is append for a Streaming command's working memory, which it charges to the request.
func Append[T any](tx *store.Tx, list []T, v T) []T {
	if n := len(list); n == cap(list) {
		tx.Account().Allocate((n + 4) * int(unsafe.Sizeof(v)))
		list = append(make([]T, 0, 2*n+4), list...)
	}
	return append(list, v)
}

// KeepInMap charges a Streaming command for n entries of a map with string or integer keys.
func KeepInMap(tx *store.Tx, n int) {
	const bytes, steps = 48, 60
	tx.Account().Allocate(n * bytes)
	tx.Account().Spend(n * steps)
}
