package late

import (
	"fmt"
	"slices"
	"strings"
)

// The cases of this file are about workers whose jobs fail. Their Holder has these steps:
//
//	work NAME CONCURRENCY OPTION=VALUE...   "started"; it works on the queues that NAME lists, with "+" between them
//	also NAME                               "started"; the same client then works on one more queue
//	enqueue NAME ITEM                       "pushed"; the same client pushes an item, with a new queue object
//	stop                                    "stopped" when the work has returned
//	failures                                how often the failure hook was called
//	logged                                  "yes" if the log has a queue, a ticket and a try, but no item
//	logs TEXT                               "yes" if the log contains that text, ignoring case, or else "no"
//	stack                                   "yes" if the log names the function in which a panic or throw happened
//	most                                    the most handlers that have run at a time, since the last crash
//
// The options are tries, delay, max-delay, timeout, stop-timeout, ttl, first, worker and hook=hang. Durations are in milliseconds.
// An item is a word and a number, as in "good:200". Its handler first adds it with its try to the list QUEUE:log,
// as in "good:200/1", and then does this:
//
//	good:MS     succeeds after that time
//	slow:0      succeeds once the key QUEUE:up exists, and never looks at its cancellation
//	fail:MS     fails with the text "boom" after that time
//	panic:0     panics or throws, with the same text
//	needs:0     fails like that unless the key QUEUE:up exists
//	final:0     fails for good
//	wrapped:0   fails with an error that wraps such a failure
//	grouped:0   fails with a group of an ordinary error and such a failure
//	after:MS    asks for a retry after that time
//	later:MS    postpones the job by that time, unless the key QUEUE:up exists
//	hang:0      never returns, and cannot be cancelled
//	quit:0      returns without an error when it is told of its time limit, or of the deadline of a stop
//	crash:MS    after that time, acts like a process that dies and is started again: closes the client, and works with a new one
//
// The operator has further steps. "push LIST ITEM COUNT" adds equal items, and
// "settled LIST -> READY/RESERVED/DELAYED/DEAD" waits for those counts. "mentions TEXT COMMAND" requires a reply with that
// text, "count LIST ITEM -> N" counts an element, and "until-count" waits for at least N. "promptly STEP" must take less than the stated time to stop.
// "listed LIST" tells whether QUEUESCAN has a queue. "sent WORD... -> N" counts the holder's requests that have all
// those words, and "quiet WORD" requires that a sleep adds none. "wait MS" is a sleep of that length.
var jobTable = slices.Concat(pushRows, failureRows, postponementRows, timeLimitRows, crashRows, suspectRows, stopRows)

// Uncancelled is the Kind of the cases whose handlers run on unaware of their time limit. An asyncio handler cannot.
const Uncancelled = "uncancelled"

var pushRows = []row{
	{"a push lists its queue", "jobs", pushes + "listed NAME -> yes; sent LPUSH -> 0; stop -> stopped"},
	{"a plain list is no queue", "jobs", "push NAME good:0 1; listed NAME -> no"},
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
	{"a retry at a given time", "jobs", "push NAME after:600000 1; work NAME 1 delay=1 -> started; settled NAME -> 0/0/1/0; sleep; " +
		"LLEN NAME:log -> 1; stop -> stopped"},
	{"a hook that hangs", "jobs", "push NAME fail:0 2; push NAME good:0 1; work NAME 1 tries=1 hook=hang -> started; settled NAME -> 0/0/0/2; " +
		"promptly stop -> stopped"},
}

var postponementRows = []row{
	{"postponing uses no try", "jobs", "push NAME later:100 1; work NAME 1 tries=1 -> started; until-count NAME:log later:100/1 -> 3; " +
		"INCR NAME:up -> 1; settled NAME -> 0/0/0/0; failures -> 0; logs ticket -> no; stop -> stopped"},
	{"a postponed job waits", "jobs", "push NAME later:600000 1; work NAME 1 delay=1 -> started; settled NAME -> 0/0/1/0; sleep; " +
		"LLEN NAME:log -> 1; stop -> stopped"},
	{"a postponed job goes to the back", "jobs", postponedFirst + "work NAME 1 -> started; until-count NAME:log good:300/1 -> 5; " +
		"count NAME:log later:1/1 -> 1; stop -> stopped"},
	{"a postponed job goes to the front", "jobs", postponedFirst + "work NAME 1 first=1 -> started; until-count NAME:log later:1/1 -> 3; " +
		"stop -> stopped"},
}

var timeLimitRows = []row{
	{"hanging jobs", "jobs", "push NAME hang:0 3; push NAME good:0 1; work NAME 2 tries=2 delay=1 timeout=1500 ttl=3000 -> started; " +
		"settled NAME -> 0/0/0/3; mentions limit DEADSCAN NAME 0; until failures -> 6; promptly stop -> stopped"},
	{"giving up at the time limit", "jobs", "push NAME quit:0 40; work NAME 20 tries=1 timeout=1000 -> started; settled NAME -> 0/0/0/40; stop -> stopped"},
	{"a running try is not repeated at once", "jobs", "push NAME hang:0 1; work NAME 2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/1/0; sleep; LLEN NAME:log -> 1; logs overdue -> yes; promptly stop -> stopped"},
	{"a try that gave up is repeated after its delay", "jobs", "push NAME quit:0 1; work NAME 1 tries=2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/0/1; stop -> stopped"},
	{"a try that gave up is not repeated before its delay", "jobs", "push NAME quit:0 1; work NAME 1 delay=300000 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/1/0; sleep; LLEN NAME:log -> 1; stop -> stopped"},
	{"a late failure", "jobs", "push NAME fail:2000 1; work NAME 1 tries=2 delay=1 timeout=1000 ttl=600000 -> started; " +
		"settled NAME -> 0/0/0/1; sleep; failures -> 2; settled NAME -> 0/0/0/1; stop -> stopped"},
	lateSuccess,
	{"a late success of the last try", Uncancelled, "push NAME slow:0 1; work NAME 1 tries=1 timeout=1000 -> started; " +
		"settled NAME -> 0/0/0/1; until failures -> 1; INCR NAME:up -> 1; settled NAME -> 0/0/0/0; LLEN NAME:log -> 1; stop -> stopped"},
	{"a success in time", "jobs", "push NAME good:0 1; work NAME 1 timeout=600000 -> started; settled NAME -> 0/0/0/0; stop -> stopped; " +
		"failures -> 0; sent FORCE -> 0"},
}

var crashRows = []row{
	{"a crashing job", "jobs", crashing + "work NAME 4 tries=3 ttl=3000 -> started; " + onlyCrashIsDead},
	{"a crashing job with one try", "jobs", crashing + "work NAME 4 tries=1 ttl=3000 -> started; " + onlyCrashIsDead},
	{"a job that crashes another queue", "jobs", "push NAME crash:500 1; push NAME:other good:1500 1; work NAME+NAME:other 1 tries=1 ttl=3000 -> started; " +
		"settled NAME:other -> 0/0/0/0; " + onlyCrashIsDead},
	{"a job that crashes after its time limit", "jobs", "push NAME crash:3700 1; push NAME good:1500 1; " +
		"work NAME 1 tries=1 timeout=3000 ttl=3000 -> started; settled NAME -> 0/0/0/1; count {NAME}:dead crash:3700 -> 1; stop -> stopped"},
	{"a last try holds up no other queue", "jobs", "push NAME hang:0 1; work NAME 1 tries=1 -> started; await NAME:log; " +
		"push NAME:other good:0 1; also NAME:other -> started; await NAME:other:log"},
	{"an ordinary crash", "jobs", "push NAME good:2000 4; mentions good RESERVE NAME gone PX 1 COUNT 4 MAXTRIES 2 CONCURRENT; " +
		"work NAME 4 tries=2 -> started; settled NAME -> 0/0/0/0; most -> 4; failures -> 0; logs given up -> no; stop -> stopped"},
	{"a crash alone is the last", "jobs", suspects("crash:500", 1) + "work NAME 4 tries=30 ttl=3000 -> started; settled NAME -> 0/0/0/1; " +
		"until failures -> 1; logs given up -> yes; LLEN NAME:log -> 1; stop -> stopped"},
	{"a crash of the only handler is reported", "jobs", "push NAME crash:500 1; work NAME 1 tries=1 ttl=3000 -> started; " +
		"settled NAME -> 0/0/0/1; until failures -> 1; logs given up -> yes; LLEN NAME:log -> 1; stop -> stopped"},
}

var suspectRows = []row{
	{"no job runs alone without limits", "jobs", suspects("good:2000", 3) + "work NAME 4 -> started; settled NAME -> 0/0/0/0; " +
		"most -> 3; sent ALONE -> 0; stop -> stopped"},
	{"suspects run alone with a limit on tries", "jobs", suspects("good:500", 3) + "work NAME 4 tries=9 -> started; " + ranAlone},
	{"suspects run alone with a time limit", "jobs", suspects("good:500", 3) + "work NAME 4 timeout=600000 -> started; " + ranAlone},
	{"a suspect waits for other handlers", "jobs", suspects("good:500", 1) + "push NAME:other good:2000 1; work NAME:other 1 tries=9 -> started; " +
		"await NAME:other:log; also NAME -> started; " + ranAlone},
	{"a suspect does not wait for an overdue handler", "jobs", suspects("good:0", 1) + "push NAME:other hang:0 1; " +
		"work NAME:other 1 delay=600000 timeout=1500 -> started; await NAME:other:log; also NAME -> started; settled NAME -> 0/0/0/0; sent ALONE -> 0"},
	{"a suspect beside an overdue handler is not blamed", "jobs", suspects("good:1500", 1) + "RPUSH NAME crash:3700 -> 2; " +
		"work NAME 1 tries=9 delay=600000 timeout=3000 ttl=3000 -> started; settled NAME -> 0/0/1/0; stop -> stopped"},
	{"a last try beside an overdue handler is not blamed", "jobs", suspects("good:0", 1) + "push NAME:other hang:0 1; " +
		"work NAME:other 1 tries=4 delay=600000 timeout=1500 -> started; await NAME:other:log; also NAME -> started; " +
		"settled NAME -> 0/0/0/0; sent ALONE -> 0"},
	{"a suspect that hangs starves no others", "jobs", suspects("hang:0", 1) + "push NAME good:0 3; " +
		"work NAME 1 delay=600000 timeout=1500 -> started; settled NAME -> 0/0/1/0; promptly stop -> stopped"},
	{"a job that cannot start is handed back", "jobs", suspects("hang:0", 1) + "work NAME:other 1 tries=9 -> started; also NAME -> started; " +
		"await NAME:log; push NAME:other good:0 1; sleep; quiet RESERVE; settled NAME:other -> 1/0/0/0; EXISTS NAME:other:log -> 0"},
	{"a second suspect is handed back", "jobs", suspects("hang:0", 2) + "push NAME:other hang:0 1; work NAME:other 1 tries=9 -> started; " +
		"await NAME:other:log; also NAME -> started; also NAME -> started; sleep; settled NAME -> 1/1/0/0; EXISTS NAME:log -> 0"},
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
	{"a suspect waits for the report of a crash", "jobs", suspects("good:0", 1) + "RPUSH NAME crash:0 -> 2; " +
		"mentions crash RESERVE NAME gone PX 1 MAXTRIES 1 SUSPECTS; settled NAME -> 1/0/0/1; work NAME 4 tries=9 hook=hang -> started; " +
		"wait 500; failures -> 1; LLEN NAME:log -> 0; settled NAME -> 0/0/0/1; sent ALONE -> 1; stop -> stopped"},
	{"a crash starves no others without any option", "jobs", crashing + "work NAME 4 ttl=3000 -> started; wait 120000; " +
		"settled NAME -> 0/0/1/0; mentions crash RESERVEDSCAN NAME 0 FULL; stop -> stopped"},
	{"a suspect without a time limit is alone for a minute", "jobs", suspects("crash:70000", 1) + "work NAME 2 tries=9 ttl=3000 -> started; " +
		"await NAME:log; push NAME good:0 1; wait 55000; count NAME:log good:0/1 -> 0; wait 10000; count NAME:log good:0/1 -> 1; " +
		"until-count NAME:log crash:70000/5 -> 1"},
	{"a suspect with a time limit is alone until then", "jobs", suspects("good:90000", 1) + "work NAME 2 timeout=100000 -> started; " +
		"await NAME:log; push NAME good:0 1; wait 85000; " + ranAlone},
	{"a suspect waits a minute for a handler without a time limit", "jobs", suspects("good:0", 1) + "push NAME:other hang:0 1; " +
		"work NAME:other 1 tries=9 -> started; await NAME:other:log; wait 30000; also NAME -> started; wait 25000; EXISTS NAME:log -> 0; " +
		"wait 10000; EXISTS NAME:log -> 1; sent ALONE -> 0"},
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

// selectorJobTable is for a user who may run QUEUEPUSH, but only on other keys.
var selectorJobTable = []row{
	{"a selector allows only LPUSH", "jobs", "mentions OK ACL SETUSER default -queuepush (~unrelated +queuepush); " + pushes + "stop -> stopped"},
}

// lateSuccess is in two tables.
var lateSuccess = row{"a late success", Uncancelled, "push NAME slow:0 1; work NAME 2 tries=3 delay=1 timeout=1000 ttl=600000 -> started; " +
	"settled NAME -> 0/0/1/0; until failures -> 1; INCR NAME:up -> 1; settled NAME -> 0/0/0/0; LLEN NAME:log -> 1; failures -> 1; stop -> stopped"}

const (
	crashing        = "push NAME good:1500 1; push NAME crash:500 1; push NAME good:1500 2; "
	onlyCrashIsDead = "settled NAME -> 0/0/0/1; count {NAME}:dead crash:500 -> 1; mentions expired DEADSCAN NAME 0; stop -> stopped"
	ranAlone        = "settled NAME -> 0/0/0/0; most -> 1; stop -> stopped"
	postponedFirst  = "push NAME later:1 1; push NAME good:300 500; "
	pushes          = "work NAME:other 1 -> started; enqueue NAME good:0 -> pushed; enqueue NAME good:1 -> pushed; LLEN NAME -> 2; "
	restrict        = "mentions OK ACL SETUSER default -queuepush -queueretry -queuediscard; "
	refusedRetry    = "push NAME quit:0 1; work NAME 1 tries=3 delay=1 timeout=1000 ttl=3000 -> started; settled NAME -> 0/0/0/1; " +
		"sent QUEUERETRY -> 1; stop -> stopped"
)

// suspects returns the steps that push equal items, and let three workers die with them.
func suspects(item string, count int) string {
	crash := fmt.Sprintf("mentions %s RESERVE NAME gone PX 1 COUNT %d CONCURRENT; settled NAME -> %[2]d/0/0/0; ", item, count)
	return fmt.Sprintf("push NAME %s %d; ", item, count) + strings.Repeat(crash, 3)
}

// JobCases returns the cases of workers whose jobs fail.
func JobCases() []Case { return expand(jobTable) }

// LongJobCases returns those that take minutes, and so need simulated time. They change the default user.
func LongJobCases() []Case { return expand(longJobTable) }

// RestrictedJobCases returns those for an ACL user who lacks the optional queue commands. They change the default user.
func RestrictedJobCases() []Case { return expand(restrictedJobTable) }

// SelectorJobCases returns those for an ACL user with selectors. They change the default user.
func SelectorJobCases() []Case { return expand(selectorJobTable) }
