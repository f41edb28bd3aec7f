package glob

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errLongMatch = resp.Error("ERR the pattern takes too long: it nearly fits long names again and again")
)
