package keyspace

import (
	"coordd/commands/errs"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errSameObject = resp.Error("ERR source and destination objects are the same")
	errFirstDB    = resp.Error("ERR invalid first DB index")
	errSecondDB   = resp.Error("ERR invalid second DB index")
	errExpireNX   = resp.Error("ERR NX and XX, GT or LT options at the same time are not compatible")
	errExpireGTLT = resp.Error("ERR GT and LT options at the same time are not compatible")
	errNoLFU      = resp.Error("ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.")
	errSortScores = resp.Error("ERR One or more scores can't be converted into double")
	errBusyKey    = resp.Error("BUSYKEY Target key name already exists.")
	errDumpFooter = resp.Error("ERR DUMP payload version or checksum are wrong")
	errRestoreTTL = resp.Error("ERR Invalid TTL value, must be >= 0")
	errIdleTime   = resp.Error("ERR Invalid IDLETIME value, must be >= 0")
	errFreq       = resp.Error("ERR Invalid FREQ value, must be >= 0 and <= 255")
	// The DUMP format cannot hold them, and a member that lost its TTL would never
	// expire.
	errDumpMembers = resp.Error("ERR members that have a deadline, or are marked DOWN, can not be dumped: COPY keeps both, PERSIST and PICKMARK UP take them away")
	// A copy of a lock would be a second lock with the first one's token.
	errLockMove = resp.Error("ERR a lock can neither be renamed nor copied: its fencing token belongs to its name")
	errUnit     = resp.Error("ERR Invalid unit arg")
)

// errUnsupportedOption is EXPIRE's reply to an option it does not know.
func errUnsupportedOption(word string) resp.Reply {
	return resp.Error(resputil.OneLine("ERR Unsupported option " + errs.CText(word, len(word))))
}
