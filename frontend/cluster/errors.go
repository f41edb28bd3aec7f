package cluster

import (
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error texts of Redis 7.2, byte for byte.
var (
	errSlot        = resp.Error("ERR Invalid slot")
	errSlotOrCount = resp.Error("ERR Invalid slot or number of keys")
	errNotMaster   = resp.Error("ERR The specified node is not a master")
	errForgetSelf  = resp.Error("ERR I tried hard but I can't forget myself...")
)

func errUnknownNode(id string) resp.Reply {
	return resp.Error("ERR Unknown node " + resputil.OneLine(id))
}
