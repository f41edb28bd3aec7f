package late

import "slices"

// The cases of this file are about workers whose jobs fail. Their Holder has these steps:
//
//	work NAME CONCURRENCY OPTION=VALUE...   "started"; it works on the queues that NAME lists, with "+" between them
//	also NAME                               "started"; the same client then works on one more queue
//	enqueue NAME ITEM                       "pushed"; the same client pushes an item, with a new queue object
//	unique NAME ITEM ID WINDOW              "added" or "duplicate"; the same client pushes an item with that ID
//	limit NAME RATE PER CONCURRENCY         "limited"; the same client sets the queue's limits
//	stop                                    "stopped" when the work has returned
//	close                                   no answer; only the programs of the packages get it, after a case
//	failures                                how often the failure hook was called
//	logged                                  "yes" if the log has a queue, a job, a ticket and a try, but no item
//	logs TEXT                               "yes" if the log contains that text, ignoring case, or else "no"
//	stack                                   "yes" if the log names the function in which a panic or throw happened
//	most                                    the most handlers that have run at a time, since the last crash
//
// The options are tries, delay, max-delay, timeout, stop-timeout, ttl, first, worker and hook=hang, and in Go restart. Durations are in milliseconds.
// An item is a word and a number, as in "good:200". Its handler first adds it with its try to the list QUEUE:log,
// as in "good:200/1", and then does this:
//
//	good:MS     succeeds after that time
//	slow:0      succeeds once the key QUEUE:up exists, and never looks at its cancellation
//	fail:MS     fails with the text "boom" after that time
//	panic:0     panics or throws, with the same text
//	needs:0     fails like that unless the key QUEUE:up exists
//	named:0     adds its ID and its time in Unix ms to the set QUEUE:names, as in "id@1700000000000", and is like needs
//	locked:0    waits for the lock QUEUE:lock with its job's context or signal, and increments QUEUE:writes
//	final:0     fails for good
//	wrapped:0   fails with an error that wraps such a failure
//	grouped:0   fails with a group of an ordinary error and such a failure
//	after:MS    asks for a retry after that time
//	later:MS    postpones the job by that time, unless the key QUEUE:up exists
//	hang:0      never returns, and cannot be cancelled
//	quit:0      returns without an error when it is told of its time limit, of the deadline of a stop, or of a loss
//	crash:MS    after that time, acts like a process that dies and is started again: closes the client, and works with a new one
//
// The operator has further steps. "push LIST ITEM COUNT" adds equal items, and
// "settled LIST -> READY/RESERVED/DELAYED/DEAD" waits for those counts. "mentions TEXT COMMAND" requires a reply with that
// text, "count LIST ITEM -> N" counts an element, and "until-count" waits for at least N. "promptly STEP" must take less than the stated time to stop.
// "listed LIST" tells whether QUEUESCAN has a queue. "sent WORD... -> N" counts the holder's requests that have all
// those words, and "quiet WORD" requires that a sleep adds none. "wait MS" is a sleep of that length.
//
// "field LIST NAME -> N" waits for a field of QUEUESCAN FULL, and "waiters LOCK -> N" for those of a lock. "hurry LIST" ends
// all delays, and "crash LIST N" has so many workers in a row die with all items. "keep LIST" makes the reservations outlast
// an outage, as a server that is down does. "renewed LIST" waits until their workers have renewed them since.
// "tried LIST N" fails the next item so often, and "delayed-over LIST MS" requires that none is due sooner. "discard LIST"
// deletes the reserved items.
var jobTable = slices.Concat(pushRows, identityRows, limitRows, failureRows, postponementRows, timeLimitRows, crashRows, outageRows, stopRows)

// Uncancelled is the Kind of the cases whose handlers run on unaware of their time limit or a loss. An asyncio handler cannot.
const Uncancelled = "uncancelled"

var pushRows = []row{
	{"a push lists its queue", "jobs", pushes + "listed NAME -> yes; sent LPUSH -> 0; stop -> stopped"},
	{"a plain list is no queue", "jobs", "push NAME good:0 1; listed NAME -> no"},
}

var identityRows = []row{
	{"an ID lasts through retries and dead letters", "jobs", "QUEUEPUSH NAME named:0 -> 1; work NAME 1 tries=2 delay=1 -> started; " +
		"settled NAME -> 0/0/0/1; INCR NAME:up -> 1; QUEUERETRY NAME DEAD COUNT 1 -> 1; field NAME finished -> 1; " +
		"LLEN NAME:log -> 3; SCARD NAME:names -> 1; stop -> stopped"},
	{"equal jobs have their own IDs", "jobs", "push NAME named:0 3; QUEUEPUSH NAME named:0 named:0 -> 5; work NAME 4 tries=2 delay=1 -> started; " +
		"settled NAME -> 0/0/0/5; SCARD NAME:names -> 5; stop -> stopped"},
	{"a run of a schedule has its due time", "jobs", "INCR NAME:up -> 1; mentions once SCHEDULE NAME named:0 AT 1000 ID once; " +
		"work NAME 1 -> started; field NAME finished -> 1; mentions @1000\" SMEMBERS NAME:names; stop -> stopped"},
	{"a chosen ID is taken once", "jobs", "INCR NAME:up -> 1; work NAME 1 -> started; unique NAME named:0 order-7 600000 -> added; " +
		"field NAME finished -> 1; unique NAME named:0 order-7 600000 -> duplicate; mentions order-7@ SMEMBERS NAME:names; " +
		"mentions finished QUEUEFIND NAME order-7; settled NAME -> 0/0/0/0; LLEN NAME:log -> 1; stop -> stopped"},
	{"a chosen ID is free after its window", "jobs", "work NAME 1 -> started; unique NAME good:0 order-7 1 -> added; field NAME finished -> 1; " +
		"wait 1; unique NAME good:0 order-7 1 -> added; field NAME finished -> 2; stop -> stopped"},
}

var limitRows = []row{
	{"a rate holds for all workers", "jobs", "work NAME 4 -> started; also NAME -> started; limit NAME 3 600000 0 -> limited; " +
		"push NAME good:0 10; field NAME finished -> 3; settled NAME -> 7/0/0/0; limit NAME 2 20 0 -> limited; field NAME finished -> 10; " +
		"LLEN NAME:log -> 10; stop -> stopped"},
	{"a limit on concurrency holds for all workers", "jobs", "work NAME 4 -> started; also NAME -> started; limit NAME 0 0 2 -> limited; " +
		"push NAME slow:0 10; until-count NAME:log slow:0/1 -> 2; settled NAME -> 8/2/0/0; INCR NAME:up -> 1; field NAME finished -> 10; " +
		"most -> 2; stop -> stopped"},
}

var failureRows = []row{
	{"failing jobs starve no good one", "jobs", "push NAME fail:300 12; push NAME good:0 50; work NAME 4 delay=100 -> started; " +
		"until-count NAME:log good:0/1 -> 50; stop -> stopped"},
	{"a backlog starves no retry", "jobs", "push NAME fail:0 1; push NAME good:300 5; work NAME 1 tries=2 delay=1 -> started; " +
		"until-count NAME:log good:300/1 -> 2; push NAME good:1000 500; await {NAME}:dead; stop -> stopped"},
	{"equal jobs have their own tries", "jobs", "push NAME fail:0 80; work NAME 4 tries=3 delay=1 -> started; settled NAME -> 0/0/0/80; " +
		"count NAME:log fail:0/1 -> 80; count NAME:log fail:0/3 -> 80; LLEN NAME:log -> 240; stop -> stopped"},
	{"retry first", "jobs", "push NAME fail:0 1; push NAME good:300 50; work NAME 1 tries=2 delay=1 first=1 -> started; await {NAME}:dead; " +
		"stop -> stopped; EXISTS NAME -> 1"},
	{"backoff outlasts an outage", "jobs", "push NAME needs:0 5; work NAME 4 tries=8 delay=100 max-delay=60000 -> started; sleep; " +
		"INCR NAME:up -> 1; settled NAME -> 0/0/0/0; stop -> stopped"},
	{"tries have a limit by default", "jobs", "push NAME fail:0 1; work NAME 1 delay=1 max-delay=1 -> started; settled NAME -> 0/0/0/1; " +
		"LLEN NAME:log -> 30; stop -> stopped"},
	{"the delay grows by default", "jobs", "push NAME fail:0 1; tried NAME 15; work NAME 1 -> started; field NAME failed -> 16; " +
		"delayed-over NAME 2000000; stop -> stopped"},
	{"a queue that cannot have dead letters", "jobs", "push NAME} good:0 1; work NAME} 1 -> started; field NAME} finished -> 1; stop -> stopped"},
	{"backoff has a maximum", "jobs", "push NAME fail:0 1; work NAME 1 tries=25 delay=1 max-delay=20 -> started; settled NAME -> 0/0/0/1; stop -> stopped"},
	{"errors are reported", "jobs", "push NAME fail:0 1; push NAME panic:0 1; work NAME 1 tries=2 delay=1 worker=me -> started; " +
		"settled NAME -> 0/0/0/2; until failures -> 4; logged -> yes; mentions boom DEADSCAN NAME 0 MATCH fail*; " +
		"mentions boom DEADSCAN NAME 0 MATCH panic*; mentions \"me\" FAILEDSCAN NAME 0; stack -> yes; logs overdue -> no; stop -> stopped"},
	{"failing for good", "jobs", "push NAME final:0 1; work NAME 1 -> started; settled NAME -> 0/0/0/1; LLEN NAME:log -> 1; " +
		"mentions boom DEADSCAN NAME 0; stop -> stopped"},
	{"a wrapped error", "jobs", "push NAME wrapped:0 1; work NAME 1 -> started; settled NAME -> 0/0/0/1; LLEN NAME:log -> 1; " +
		"mentions boom DEADSCAN NAME 0; stop -> stopped"},
	{"a group of errors", "jobs", "push NAME grouped:0 1; work NAME 1 -> started; settled NAME -> 0/0/0/1; LLEN NAME:log -> 1; " +
		"mentions boom DEADSCAN NAME 0; stop -> stopped"},
	{"failing for good is refused", "jobs", "INCR {NAME}:dead -> 1; push NAME final:0 1; work NAME 1 delay=600000 -> started; " +
		"settled NAME -> 0/0/1/0; stop -> stopped"},
	{"a retry at a given time", "jobs", "push NAME after:600000 1; work NAME 1 delay=1 -> started; settled NAME -> 0/0/1/0; " +
		"delayed-over NAME 500000; LLEN NAME:log -> 1; stop -> stopped"},
	{"a hook that hangs", "jobs", "push NAME fail:0 2; push NAME good:0 1; work NAME 1 tries=1 hook=hang -> started; settled NAME -> 0/0/0/2; " +
		"promptly stop -> stopped"},
}

var postponementRows = []row{
	{"postponing uses no try", "jobs", "push NAME later:100 1; work NAME 1 tries=1 -> started; until-count NAME:log later:100/1 -> 3; " +
		"INCR NAME:up -> 1; settled NAME -> 0/0/0/0; failures -> 0; logs ticket -> no; stop -> stopped"},
	{"a postponed job waits", "jobs", "push NAME later:600000 1; work NAME 1 delay=1 -> started; settled NAME -> 0/0/1/0; " +
		"delayed-over NAME 500000; LLEN NAME:log -> 1; stop -> stopped"},
	{"a postponed job goes to the back", "jobs", postponedFirst + "work NAME 1 -> started; until-count NAME:log good:300/1 -> 5; " +
		"count NAME:log later:1/1 -> 1; stop -> stopped"},
	{"a postponed job goes to the front", "jobs", postponedFirst + "work NAME 1 first=1 -> started; until-count NAME:log later:1/1 -> 3; " +
		"stop -> stopped"},
}

// On a busy machine any try can reach a short time limit or TTL. A case that counts must hold even then.
var timeLimitRows = []row{
	{"hanging jobs", "jobs", "push NAME hang:0 3; work NAME 2 tries=2 delay=1 timeout=1500 ttl=600000 -> started; settled NAME -> 0/0/3/0; " +
		"hurry NAME; settled NAME -> 0/0/0/3; mentions limit DEADSCAN NAME 0; until failures -> 6; promptly stop -> stopped"},
	{"hanging jobs starve no good one", "jobs", "push NAME hang:0 3; push NAME good:0 1; work NAME 2 delay=1 timeout=1500 ttl=3000 -> started; " +
		"field NAME finished -> 1; promptly stop -> stopped"},
	{"a running try is repeated after its TTL", "jobs", "push NAME hang:0 1; work NAME 2 tries=2 delay=1 timeout=1000 ttl=3000 -> started; " +
		"settled NAME -> 0/0/0/1; promptly stop -> stopped"},
	{"giving up at the time limit", "jobs", "push NAME quit:0 40; work NAME 20 tries=1 timeout=1000 -> started; settled NAME -> 0/0/0/40; stop -> stopped"},
	{"a running try is not repeated at once", "jobs", "push NAME hang:0 1; work NAME 2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/1/0; sleep; LLEN NAME:log -> 1; logs overdue -> yes; promptly stop -> stopped"},
	{"a try that gave up is repeated after its delay", "jobs", "push NAME quit:0 1; work NAME 1 tries=2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/0/1; stop -> stopped"},
	{"a try that gave up is not repeated before its delay", "jobs", "push NAME quit:0 1; work NAME 1 delay=300000 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/1/0; sleep; field NAME failed -> 1; stop -> stopped"},
	{"a late failure", "jobs", "push NAME fail:2000 1; work NAME 1 tries=2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/0/1; sleep; failures -> 2; settled NAME -> 0/0/0/1; stop -> stopped"},
	lateSuccess,
	{"a late success of the last try", Uncancelled, "push NAME slow:0 1; work NAME 1 tries=1 timeout=1000 -> started; " +
		"settled NAME -> 0/0/0/1; until failures -> 1; INCR NAME:up -> 1; settled NAME -> 0/0/0/0; LLEN NAME:log -> 1; " +
		"field NAME finished -> 1; stop -> stopped"},
	{"a wait for a lock ends with its try", "jobs", "LOCK NAME:lock other 600000 -> ; push NAME locked:0 1; " +
		"work NAME 1 tries=2 delay=1 timeout=1000 ttl=600000 -> started; settled NAME -> 0/0/0/1; waiters NAME:lock -> 0; " +
		"UNLOCK NAME:lock other -> 1; EXISTS NAME:lock NAME:writes -> 0; stop -> stopped"},
	{"a wait for a lock lasts as long as its try", "jobs", "LOCK NAME:lock other 600000 -> ; push NAME locked:0 1; " +
		"work NAME 1 timeout=600000 -> started; waiters NAME:lock -> 1; UNLOCK NAME:lock other -> 1; field NAME finished -> 1; " +
		"INCR NAME:writes -> 2; stop -> stopped"},
	{"a success in time", "jobs", "push NAME good:0 1; work NAME 1 timeout=600000 -> started; settled NAME -> 0/0/0/0; stop -> stopped; " +
		"failures -> 0; sent FORCE -> 0"},
}

var crashRows = []row{
	{"crashes use no try", "jobs", "push NAME good:0 3; crash NAME 11; hurry NAME; work NAME 4 tries=1 -> started; field NAME finished -> 3; " +
		"count NAME:log good:0/1 -> 3; failures -> 0; stop -> stopped"},
	{"a first crash returns its jobs at once", "jobs", "push NAME slow:0 4; crash NAME 1; settled NAME -> 4/0/0/0; work NAME 4 -> started; " +
		"until-count NAME:log slow:0/1 -> 4; INCR NAME:up -> 1; field NAME finished -> 4; stop -> stopped"},
	{"the twelfth crash is the last", "jobs", "push NAME crash:0 1; crash NAME 11; hurry NAME; work NAME 1 ttl=3000 -> started; " + givenUp},
	{"a crashing job takes none with it", "jobs", "push NAME crash:0 1; crash NAME 11; push NAME slow:0 3; work NAME 4 tries=1 ttl=3000 -> started; " +
		"until-count NAME:log slow:0/1 -> 3; hurry NAME; await {NAME}:dead; INCR NAME:up -> 1; field NAME finished -> 3; " + givenUp},
	{"a job that crashes another queue", "jobs", "push NAME crash:0 1; crash NAME 11; push NAME:other slow:0 1; " +
		"work NAME+NAME:other 1 tries=1 ttl=3000 -> started; await NAME:other:log; hurry NAME; await {NAME}:dead; INCR NAME:other:up -> 1; " +
		"field NAME:other finished -> 1; " + givenUp},
	{"a failure ends a series of crashes", "jobs", "push NAME good:0 1; crash NAME 11; hurry NAME; tried NAME 1; crash NAME 11; hurry NAME; " +
		"work NAME 1 -> started; field NAME finished -> 1; count NAME:log good:0/2 -> 1; stop -> stopped"},
}

var outageRows = []row{
	{"a reservation that outlasts an outage is renewed again", Uncancelled, outlasted + "renewed NAME; INCR NAME:up -> 1; field NAME finished -> 1; " +
		"LLEN NAME:log -> 1; stop -> stopped"},
	{"a handler that gives up in an outage has not finished", "jobs", "push NAME quit:0 1; " + toldInOutage + "quit:0/1 -> 2; field NAME finished -> 0"},
	{"a handler that is interrupted by an outage has not failed", "jobs", "LOCK NAME:lock other 600000 -> ; push NAME locked:0 1; " + toldInOutage +
		"locked:0/1 -> 2; UNLOCK NAME:lock other -> 1; field NAME finished -> 1; failures -> 0; stop -> stopped"},
	{"a reservation that has ended is not asked for again", "jobs", outlasted + "renewed NAME; discard NAME; sleep; quiet EXTEND"},
}

var stopRows = []row{
	{"a stop has a deadline", "jobs", "push NAME hang:0 1; push NAME quit:0 1; " +
		"work NAME 2 tries=1 ttl=600000 stop-timeout=300 -> started; until-count NAME:log hang:0/1 -> 1; until-count NAME:log quit:0/1 -> 1; " +
		"promptly stop -> stopped; LLEN NAME -> 2; failures -> 0; mentions hang RESERVE NAME next PX 600000 MAXTRIES 1 COUNT 2"},
	{"a result after the deadline is ignored", "jobs", "push NAME slow:0 1; work NAME 1 stop-timeout=1 -> started; await NAME:log; " +
		"stop -> stopped; INCR NAME:up -> 1; sleep; settled NAME -> 1/0/0/0; sent ACK -> 0; failures -> 0"},
	{"a job may finish before the deadline", "jobs", "push NAME good:1000 1; work NAME 2 stop-timeout=600000 -> started; await NAME:log; " +
		"promptly stop -> stopped; settled NAME -> 0/0/0/0"},
	{"a stop has no deadline by default", "jobs", "push NAME good:3000 1; work NAME 1 -> started; await NAME:log; stop -> stopped; " +
		"settled NAME -> 0/0/0/0"},
	{"the deadline counts from the stop", "jobs", "push NAME good:1000 1; work NAME 1 stop-timeout=1 -> started; settled NAME -> 0/0/0/0; " +
		"LLEN NAME:log -> 1; stop -> stopped"},
	{"a deadline in an outage", "jobs", "push NAME hang:0 1; work NAME 2 ttl=60000 stop-timeout=300 -> started; await NAME:log; down; " +
		"promptly stop -> stopped"},
	{"stopping in an outage", "jobs", "push NAME good:1000 1; push NAME hang:0 1; work NAME 3 ttl=60000 timeout=2000 -> started; " +
		"await NAME:log; down; sleep; promptly stop -> stopped"},
}

// longJobTable takes minutes.
var longJobTable = []row{
	{"a crashing job starves no others", "jobs", crashing + "work NAME 4 tries=3 ttl=3000 restart=10000 -> started; wait 600000; " +
		"field NAME finished -> 23"},
	{"a job that ends during a long outage runs once", "jobs", "push NAME good:5000 1; work NAME 1 ttl=3000 -> started; await NAME:log; " +
		"down; keep NAME; wait 120000; up; field NAME finished -> 1; LLEN NAME:log -> 1; stop -> stopped"},
	{"a refused push is tried again after a minute", "jobs", "mentions OK ACL SETUSER default -queuepush; " + pushes + "listed NAME -> no; " +
		"mentions OK ACL SETUSER default +queuepush; wait 61000; enqueue NAME good:0 -> pushed; listed NAME -> yes"},
}

// restrictedJobTable is for a user who may not run the queue commands that a worker can do without.
var restrictedJobTable = []row{
	{"QUEUEPUSH is refused", "jobs", restrict + pushes + "sent QUEUEPUSH -> 1; stop -> stopped"},
	{lateSuccess.name, Uncancelled, restrict + lateSuccess.steps},
	{"QUEUERETRY is refused", "jobs", restrict + refusedRetry},
	{"QUEUEDISCARD is refused", Uncancelled, restrict + "push NAME slow:0 1; work NAME 1 tries=1 timeout=1000 -> started; " +
		"settled NAME -> 0/0/0/1; INCR NAME:up -> 1; sleep; settled NAME -> 0/0/0/1; sent QUEUEDISCARD -> 1; stop -> stopped"},
}

// selectorJobTable is for a user who may run QUEUEPUSH, but only on other keys, and has no access to dead-letter lists.
var selectorJobTable = []row{
	{"a selector allows only LPUSH", "jobs", selectKeys + pushes + "stop -> stopped"},
	{"default options need no dead-letter list", "jobs", selectKeys + "push NAME fail:0 1; work NAME 1 delay=1 max-delay=1 -> started; " +
		"until-count NAME:log fail:0/31 -> 1; logs without a limit -> yes; stop -> stopped"},
}

// lateSuccess is in two tables.
var lateSuccess = row{"a late success", Uncancelled, "push NAME slow:0 1; work NAME 2 tries=3 delay=1 timeout=1000 ttl=600000 -> started; " +
	"settled NAME -> 0/0/1/0; until failures -> 1; INCR NAME:up -> 1; settled NAME -> 0/0/0/0; LLEN NAME:log -> 1; failures -> 1; " +
	"field NAME finished -> 1; stop -> stopped"}

const (
	crashing = "push NAME good:1500 1; push NAME crash:500 1; push NAME good:1500 2; push NAME good:100 20; "
	givenUp  = "settled NAME -> 0/0/0/1; mentions crash: LRANGE {NAME}:dead 0 0; mentions expired DEADSCAN NAME 0; until failures -> 1; " +
		"logs given up -> yes; stop -> stopped"
	// The worker's clock says that its reservation is lost.
	outlasted      = "push NAME slow:0 1; work NAME 2 ttl=3000 -> started; await NAME:log; down; keep NAME; sleep; up; "
	toldInOutage   = "work NAME 1 tries=1 ttl=3000 -> started; await NAME:log; down; keep NAME; sleep; up; until-count NAME:log "
	postponedFirst = "push NAME later:1 1; push NAME good:300 500; "
	pushes         = "work NAME:other 1 -> started; enqueue NAME good:0 -> pushed; enqueue NAME good:1 -> pushed; LLEN NAME -> 2; "
	selectKeys     = "mentions OK ACL SETUSER default resetkeys ~[a-z]* -queuepush (~unrelated +queuepush); "
	restrict       = "mentions OK ACL SETUSER default -queuepush -queueretry -queuediscard; "
	refusedRetry   = "push NAME quit:0 1; work NAME 1 tries=3 delay=1 timeout=1000 ttl=3000 -> started; settled NAME -> 0/0/0/1; " +
		"sent QUEUERETRY -> 1; stop -> stopped"
)

// JobCases returns the cases of workers whose jobs fail.
func JobCases() []Case { return expand(jobTable) }

// LongJobCases returns those that take minutes, and so need simulated time. They change the default user.
func LongJobCases() []Case { return expand(longJobTable) }

// RestrictedJobCases returns those for an ACL user who lacks the optional queue commands. They change the default user.
func RestrictedJobCases() []Case { return expand(restrictedJobTable) }

// SelectorJobCases returns those for an ACL user with selectors. They change the default user.
func SelectorJobCases() []Case { return expand(selectorJobTable) }
