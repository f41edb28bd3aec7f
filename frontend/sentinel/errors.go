package sentinel

import "coordd/resp"

// Error texts of Redis Sentinel 7.2, byte for byte.
var (
	errNoMaster  = resp.Error("ERR No such master with that name")
	errNoReplica = resp.Error("NOGOODSLAVE No suitable replica to promote")
)
