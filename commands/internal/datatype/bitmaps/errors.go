package bitmaps

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errBitOffset    = resp.Error("ERR bit offset is not an integer or out of range")
	errBitValue     = resp.Error("ERR bit is not an integer or out of range")
	errBitSought    = resp.Error("ERR The bit argument must be 1 or 0.")
	errBitOpNot     = resp.Error("ERR BITOP NOT must be called with a single source key.")
	errIntType      = resp.Error("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	errOverflowWord = resp.Error("ERR Invalid OVERFLOW type specified")
	errBitFieldRO   = resp.Error("ERR BITFIELD_RO only supports the GET subcommand")
)
