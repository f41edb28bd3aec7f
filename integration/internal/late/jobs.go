package late

// The cases of this file are about workers whose jobs fail. Their Holder has these steps:
//
//	work NAME CONCURRENCY OPTION=VALUE...   "started"; it works on the queues that NAME lists, with "+" between them
//	also NAME                               "started"; the same client then works on one more queue
//	stop                                    "stopped" when the work has returned
//	failures                                how often the failure hook was called
//	logged                                  "yes" if the log has a queue, a ticket and a try, but no item
//	most                                    the most handlers that have run at a time, since the last crash
//
// The options are tries, delay, max-delay, timeout, ttl, first, worker and hook=hang. Durations are in milliseconds.
// An item is a word and a number, as in "good:200". Its handler first adds it with its try to the list QUEUE:log,
// as in "good:200/1", and then does this:
//
//	good:MS     succeeds after that time
//	fail:MS     fails with the text "boom" after that time
//	panic:0     panics or throws, with the same text
//	needs:0     fails like that unless the key QUEUE:up exists
//	final:0     fails for good
//	after:MS    asks for a retry after that time
//	hang:0      never returns, and cannot be cancelled
//	quit:0      returns without an error when it is told of its time limit
//	crash:MS    after that time, acts like a process that dies and is started again: closes the client, and works with a new one
//
// The operator has further steps. "push LIST ITEM COUNT" adds equal items, and
// "settled LIST -> READY/RESERVED/DELAYED/DEAD" waits for those counts. "mentions TEXT COMMAND" requires a reply with that
// text, "count LIST ITEM -> N" counts an element, and "until-count" waits for at least N. "promptly STEP" must take less than the stated time to stop.
var jobTable = []row{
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
		"mentions boom DEADSCAN NAME 0 MATCH panic*; mentions \"me\" FAILEDSCAN NAME 0; stop -> stopped"},
	{"failing for good", "jobs", "push NAME final:0 1; work NAME 1 -> started; settled NAME -> 0/0/0/1; LLEN NAME:log -> 1; " +
		"mentions boom DEADSCAN NAME 0; stop -> stopped"},
	{"failing for good is refused", "jobs", "INCR {NAME}:dead -> 1; push NAME final:0 1; work NAME 1 delay=600000 -> started; " +
		"settled NAME -> 0/0/1/0; stop -> stopped"},
	{"a retry at a given time", "jobs", "push NAME after:600000 1; work NAME 1 delay=1 -> started; settled NAME -> 0/0/1/0; sleep; " +
		"LLEN NAME:log -> 1; stop -> stopped"},
	{"hanging jobs", "jobs", "push NAME hang:0 3; push NAME good:0 1; work NAME 2 tries=2 delay=1 timeout=1500 -> started; " +
		"settled NAME -> 0/0/0/3; mentions limit DEADSCAN NAME 0; until failures -> 6; promptly stop -> stopped"},
	{"giving up at the time limit", "jobs", "push NAME quit:0 40; work NAME 20 tries=1 timeout=1000 -> started; settled NAME -> 0/0/0/40; stop -> stopped"},
	{"a hook that hangs", "jobs", "push NAME fail:0 2; push NAME good:0 1; work NAME 1 tries=1 hook=hang -> started; settled NAME -> 0/0/0/2; " +
		"promptly stop -> stopped"},
	{"a crashing job", "jobs", crashing + "work NAME 4 tries=3 ttl=3000 -> started; " + onlyCrashIsDead},
	{"a crashing job with one try", "jobs", crashing + "work NAME 4 tries=1 ttl=3000 -> started; " + onlyCrashIsDead},
	{"a job that crashes another queue", "jobs", "push NAME crash:500 1; push NAME:other good:1500 1; work NAME+NAME:other 1 tries=1 ttl=3000 -> started; " +
		"settled NAME:other -> 0/0/0/0; " + onlyCrashIsDead},
	{"a job that crashes after its time limit", "jobs", "push NAME crash:3700 1; push NAME good:1500 1; " +
		"work NAME 1 tries=1 timeout=3000 ttl=3000 -> started; settled NAME -> 0/0/0/1; count {NAME}:dead crash:3700 -> 1; stop -> stopped"},
	{"a job runs alone only well after another's time limit", "jobs", "push NAME good:1500 1; " + twoCrashes + "RPUSH NAME crash:3700 -> 2; " +
		"work NAME 1 tries=3 delay=600000 timeout=3000 ttl=3000 -> started; settled NAME -> 0/0/1/0; stop -> stopped"},
	{"a last try holds up no other queue", "jobs", "push NAME hang:0 1; work NAME 1 tries=1 -> started; await NAME:log; " +
		"push NAME:other good:0 1; also NAME:other -> started; await NAME:other:log"},
	{"an ordinary crash", "jobs", "push NAME good:2000 4; mentions good RESERVE NAME gone PX 1 COUNT 4 MAXTRIES 2 CONCURRENT; " +
		"work NAME 4 tries=2 -> started; settled NAME -> 0/0/0/0; most -> 4; stop -> stopped"},
	{"stopping in an outage", "jobs", "push NAME good:1000 1; push NAME hang:0 1; work NAME 3 ttl=60000 timeout=2000 -> started; " +
		"await NAME:log; down; sleep; promptly stop -> stopped"},
}

// olderJobTable is for a cluster below feature version 7.
var olderJobTable = []row{
	{"an older cluster", "jobs", "push NAME fail:0 1; push NAME final:0 1; push NAME good:0 3; work NAME 2 tries=2 delay=1 max-delay=9 -> started; " +
		"settled NAME -> 0/0/0/2; LLEN NAME:log -> 7; stop -> stopped"},
}

const (
	crashing        = "push NAME good:1500 1; push NAME crash:500 1; push NAME good:1500 2; "
	twoCrashes      = crash + crash
	crash           = "mentions good RESERVE NAME gone PX 1 MAXTRIES 3 CONCURRENT; settled NAME -> 1/0/0/0; "
	onlyCrashIsDead = "settled NAME -> 0/0/0/1; count {NAME}:dead crash:500 -> 1; mentions expired DEADSCAN NAME 0; stop -> stopped"
)

// JobCases returns the cases of workers whose jobs fail.
func JobCases() []Case { return expand(jobTable) }

// OlderJobCases returns those for a cluster below feature version 7.
func OlderJobCases() []Case { return expand(olderJobTable) }
