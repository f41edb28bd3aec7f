package decided

import (
	"coordd/resp"
	"coordd/store"
)

const (
	// SealedError is the reply to a change of users or settings after logcmd.Seal.
	SealedError = "ERR users and cluster settings have moved to group 0"

	sealKey = "shared sealed" // in store.System
)

// Sealed is the effect of logcmd.Seal.
type Sealed struct{}

// IsSealed reports whether a group has applied logcmd.Seal.
func IsSealed(tx *store.Tx) bool {
	_, found, _ := tx.On(store.System).Get(sealKey)
	return found
}

func seal(tx *store.Tx, _ []string) resp.Reply {
	tx.On(store.System).Set(sealKey, "")
	tx.Emit(Sealed{})
	return resp.Array(storedSettings.Reply(tx, nil), storedUsers.Reply(tx, nil))
}

// ParseSeal decodes a successful reply of logcmd.Seal.
func ParseSeal(reply resp.Reply) (Settings, Users) {
	return ParseSettings(reply.Elems[0]), ParseUsers(reply.Elems[1])
}
