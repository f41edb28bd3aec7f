package sets

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errNumKeysArgs = resp.Error("ERR Number of keys can't be greater than number of args")
)
