package lists

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errIndexRange     = resp.Error("ERR index out of range")
	errRankZero       = resp.Error("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
	errCountNegative  = resp.Error("ERR COUNT can't be negative")
	errMaxLenNegative = resp.Error("ERR MAXLEN can't be negative")
)
