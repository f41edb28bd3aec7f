package hashes

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errHashNotInteger = resp.Error("ERR hash value is not an integer")
	errHashNotFloat   = resp.Error("ERR hash value is not a float")
	errIncrementInf   = resp.Error("ERR value is NaN or Infinity")
)
