package pick

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errPickPX      = resp.Error("ERR PX is not a positive integer or out of range")
	errPickPXRule  = resp.Error("ERR PX is for LEAST, and for HASH with BOUND: other picks have no ticket")
	errBound       = resp.Error("ERR BOUND is not a percentage from 100 to 1000000")
	errBoundRule   = resp.Error("ERR BOUND is for HASH only")
	errTickets     = resp.Error("ERR too many picks of this pool are outstanding: give them back with PICKDONE, or shorten PX")
	errExclude     = resp.Error("ERR EXCLUDE must be followed by a count that is not negative and by as many members")
	errPickSize    = resp.Error("ERR COUNT is too large for a pool of this size")
	errDrains      = resp.Error("ERR the pool has 10000 drains already: end some with POOLUNDRAIN")
	errLongName    = resp.Error("ERR the names of the pool and of the member must not be longer than 1024 bytes")
	errHasMembers  = resp.Error("ERR the pool still has members: stop them, or delete its key first")
	errPickWeights = resp.Error("ERR the weight of a member must not be infinite")
)
