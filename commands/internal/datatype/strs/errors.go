package strs

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errDecrOverflow = resp.Error("ERR decrement would overflow")
	errStringSize   = resp.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	errOffsetRange  = resp.Error("ERR offset is out of range")
	errLCSLenIdx    = resp.Error("ERR If you want both the length and indexes, please just use IDX.")
	errLCSTypes     = resp.Error("ERR The specified keys must contain string values")
	errLCSMemory    = resp.Error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
)
