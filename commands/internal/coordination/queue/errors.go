package queue

import "coordd/resp"

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errWorker      = resp.Error("ERR worker must not be empty")
	errReserve     = resp.Error("ERR PX must be given: how many ms the items are reserved for")
	errReserveTry  = resp.Error("ERR MAXTRIES is not a positive integer or out of range")
	errReserveMost = resp.Error("ERR COUNT is not an integer from 1 to 10000")
	errDeadName    = resp.Error("ERR a queue with MAXTRIES needs a name without '}', or with a hash tag: its dead items go to a list of the same slot")
	errCrashRules  = resp.Error("ERR SUSPECTS and CRASHES cannot be combined")
	errDelay       = resp.Error("ERR DELAY is not a positive integer or out of range")
	errBlockMillis = resp.Error("ERR BLOCK is not an integer, or negative")
	errAlone       = resp.Error("ERR ALONE is not a positive integer or out of range")
	errConcurrent  = resp.Error("ERR CONCURRENT is not a positive integer or out of range")
	errPostpone    = resp.Error("ERR POSTPONE is not a positive integer or out of range")
	errState       = resp.Error("ERR STATE is neither RESERVED nor DELAYED")
	errPX          = resp.Error("ERR PX is not a positive integer or out of range")

	errPXYears     = resp.Error("ERR PX is not an integer of milliseconds from 1 to 100 years")
	errJobID       = resp.Error("ERR the ID of a job must have from 1 to 256 bytes")
	errRate        = resp.Error("ERR RATE is not an integer from 0 to 2147483647")
	errRatePeriod  = resp.Error("ERR the period of RATE is not an integer of milliseconds from 1 to 100 years")
	errConcurrency = resp.Error("ERR CONCURRENCY is not an integer from 0 to 2147483647")

	errNoDeadLetters    = resp.Error("ERR a queue whose name has '}' but no hash tag cannot have a dead-letter list")
	errDeadType         = resp.Error("ERR the key of the queue's dead-letter list holds another type")
	errDiscardSelection = resp.Error("ERR expected RESERVED or DELAYED and tickets, or DEAD and one of COUNT n, TICKET ticket and ITEM item")
	errSelection        = resp.Error("ERR expected DELAYED and tickets, or DEAD and one of COUNT n, TICKET ticket and ITEM item")

	errScheduleTimeV5 = resp.Error("ERR exactly one of DELAY and AT must be given")
	errScheduleDelay  = resp.Error("ERR DELAY is not an integer of milliseconds from 0 to 100 years")
	errScheduleAt     = resp.Error("ERR AT is not a Unix time in milliseconds, or is more than 100 years ahead")
	errScheduleEvery  = resp.Error("ERR EVERY is not an integer of milliseconds from 1 to 100 years")
	errScheduleID     = resp.Error("ERR ID must not be empty")
	errCronAlone      = resp.Error("ERR CRON cannot be combined with DELAY, AT or EVERY")
	errZoneAlone      = resp.Error("ERR TZ needs CRON")
	errSkipAlone      = resp.Error("ERR SKIPIFPENDING needs EVERY or CRON")
	errCronSize       = resp.Error("ERR an item with CRON must not be larger than 1 MB")
	errRepeatedSize   = resp.Error("ERR an item with EVERY must not be larger than 1 MB")
)
