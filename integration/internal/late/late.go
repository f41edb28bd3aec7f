// Package late has the scenarios that all clients run: requests that arrive after later ones, cancellation, outages,
// shutdown, many waiters, error replies, slow commands and failing jobs.
//
// errors.go has a row for each error prefix of the server, which says what loops outlast it. jobs.go has the cases
// of workers whose jobs fail, hang or crash, which both Python interfaces run.
package late

import (
	"strings"
	"time"
)

// Holder asks a client, whose requests go through the case's Proxy, for one step:
//
//	connect                      "connected"; only the programs of the packages get it, before a case that acquires
//	acquire KIND NAME TTL WAIT   "held" or "failed"; the durations are in milliseconds
//	cancel                       no answer; it ends the acquisition under way
//	close                        no answer; it closes the client
//	lead NAME                    "started"; it runs an election whose leader keeps setting NAME:data, with a timeout of 3 s
//	crowd NAME COUNT             "done" when so many concurrent waiters have each held the lock
//	stand NAME COUNT             "started"; it campaigns for {NAME}1 to {NAME}COUNT
//	loops NAME                   "started"; it runs an election, a view, a watch and a worker, on NAME:election and so on
//	running, reported, served    those loops that have not failed, have reported an error, or have got something; or "none"
//	release                      "released" or "lost"
//	fence                        "ok" or "fenced"
//	lost                         "yes" or "no"
//
// The kinds are lock, named (whose owner is "me"), shared, leased (a lock under a lease), term (of an election), lease
// (which sets NAME to its ID), member ("me" in a pool), tenant (a member under a lease) and item (of a queue).
type Holder func(step string) string

// Case is a sequence of steps, with semicolons between them. "STEP -> ANSWER" is one for the Holder, or if it is in upper
// case a command of an operator. "silence", "hang-up" and "commit" trap the next request with the words that follow,
// "trapped" waits for it, and "deliver" sends it to the node at last. "& STEP" starts a step that "join -> ANSWER" ends.
// "down" and "up" begin and end an outage, "await KEY" waits for a key, and "few" limits the open connections.
// Until "up", "full" turns connections away, and "refuse ERROR" answers every LOCK, RESERVE and CHANGES. "refused COUNT"
// waits until that has hit so many keys, and "until STEP" repeats a step until it gets its answer.
// "occupy COUNT" takes the locks of "stand", and "rotate" takes the lock again and again until a waiter gets it.
// "stall" starts slow commands, and "remove" then takes the hold away. "told", "freed" and "succeeded" wait, within the
// guaranteed time, for the holder to know of its loss, for the hold to end, and for the step after "&" to end.
type Case struct {
	Name, Kind, steps string
	Alone             bool   // its load would disturb other cases
	stall             *Stall // nil unless it is a slow case
}

// Acquires reports whether the case has the step "acquire".
func (c Case) Acquires() bool { return strings.Contains(c.steps, "acquire ") }

// ttl is that of acquired.
const ttl = 3 * time.Second

const (
	timed     = "lock named shared leased" // a campaign has no timeout
	locks     = timed + " term"
	holds     = locks + " lease member item"
	blocked   = "LOCK NAME other 600000 -> ; "
	unblock   = "UNLOCK NAME other -> 1; "
	acquired  = "acquire KIND NAME 3000 60000 -> held; "
	waiting   = "hang-up WAIT; & acquire KIND NAME 60000 60000; trapped; "
	isFree    = "deliver; EXISTS NAME -> 0"
	cancelled = "& acquire KIND NAME 60000 60000; trapped; cancel; join -> failed; "
)

type row struct{ name, kinds, steps string }

var table = []row{
	{"try after cancel", locks, "silence LOCK; " + cancelled + isFree},
	{"wait after cancel", locks, blocked + "silence WAIT; " + cancelled + unblock + isFree},
	{"try after timeout", timed, "silence LOCK; acquire KIND NAME 60000 300 -> failed; trapped; " + isFree},
	{"wait after timeout", timed, blocked + "silence WAIT; acquire KIND NAME 60000 3000 -> failed; trapped; " + unblock + isFree},
	{"try after release", locks, "hang-up LOCK; " + acquired + "trapped; release -> released; " + isFree},
	{"wait after release", locks, blocked + waiting + unblock + "join -> held; release -> released; " + isFree},
	{"renewal after release", locks, acquired + "hang-up EARLY LOCK; trapped; release -> released; " + isFree},
	{"renewal after DEL", locks, acquired + "DEL NAME -> 1; told; EXISTS NAME -> 0"},
	{"renewal after the next hold", "named", acquired + "hang-up EARLY LOCK; trapped; release -> released; " +
		"LOCK NAME me 600000 SHARED -> ; deliver; LOCK NAME other 1 SHARED -> ; sleep; EXISTS NAME -> 1"},
	{"release after the next hold", "named", acquired + "hang-up UNLOCK; release -> released; trapped; LOCK NAME me 600000 -> ; deliver; EXISTS NAME -> 1"},
	{"downgrade", "named", acquired + "LOCK NAME me 600000 SHARED -> ; told; release -> lost; EXISTS NAME -> 1"},
	{"heartbeat after the next member", "member", acquired + "hang-up PEXPIREMEMBER; trapped; release -> released; " +
		"SADD NAME me -> 1; deliver; PTTL NAME me -> -1"},
	{"repeated addition after release", "member tenant", acquired + "hang-up SADD; SREM NAME me -> 1; trapped; await NAME; release -> released; " + isFree},
	{"only addition after release", "member tenant", acquired + "silence SADD; SREM NAME me -> 1; trapped; release -> released; " + isFree},
	{"heartbeat after SADD", "member", acquired + "SADD NAME me -> 0; sleep; lost -> no; EXISTS NAME -> 1; down; freed"},
	{"FENCED", locks, "acquire KIND NAME 600000 60000 -> held; fence -> ok; DEL NAME -> 1; " + blocked + "fence -> fenced; lost -> yes; fence -> fenced"},
	{"COMMITTED", locks + " lease", acquired + "commit EARLY; trapped; deliver; trapped; deliver; trapped; deliver; trapped; deliver; lost -> no"},
	{"outage below the TTL", locks, "acquire KIND NAME 60000 60000 -> held; down; sleep; up; fence -> ok; lost -> no; release -> released"},
	{"outage beyond the TTL", locks + " lease", acquired + "down; sleep; lost -> yes; up"},
	{"outage beyond the timeout", "term", "lead NAME -> started; await NAME:data; down; sleep; sleep; DEL NAME:data -> 1; up; await NAME:data"},
	{"outage while waiting", locks, blocked + waiting + "down; sleep; " + unblock + "up; join -> held"},
	{"OOM before waiting", timed, "refuse OOM for a test; acquire KIND NAME 60000 600000 -> failed"},
	{"OOM while waiting", locks, blocked + waiting + "refuse OOM for a test; refused 1; " + unblock + "up; join -> held"},
	{"close while waiting", "lock named shared term", blocked + waiting + "close; join -> failed"},
	{"close while holding", locks, acquired + "close; sleep; lost -> yes"},
	{"many waiters", "crowd", blocked + "& crowd NAME 400; sleep; few; " + unblock + "join -> done"},
	{"turn past the limit", "crowd", blocked + "occupy 100; stand NAME 100 -> started; sleep; & acquire lock NAME 60000 60000; " +
		"rotate; join -> held; few; close"},
}

var slowTable = []row{
	{"kept and then freed", holds, acquired + "stall; sleep; sleep; lost -> no; down; freed"},
	{"told", holds, acquired + "stall; remove; told"},
	{"told of a downgrade", "named", acquired + "stall; LOCK NAME me 600000 SHARED -> ; told"},
	{"taken", holds, "stall; SADD NAME:first x -> 1; " + acquired + "lost -> no"},
	{"succession", locks, blocked + "hang-up WAIT; & acquire KIND NAME 3000 60000; trapped; stall; " +
		"LOCK NAME other 3000 -> ; succeeded; join -> held; sleep; lost -> no"},
}

// Cases returns each case for each kind of hold, except ErrorCases and those of Stall.
func Cases() []Case { return expand(table) }

func expand(rows []row) (all []Case) {
	for _, row := range rows {
		for kind := range strings.FieldsSeq(row.kinds) {
			all = append(all, Case{Name: row.name + " of " + kind, Kind: kind, steps: row.steps, Alone: kind == "crowd"})
		}
	}
	return all
}
