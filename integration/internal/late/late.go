// Package late has the scenarios that all clients run: requests that arrive after later ones, cancellation, outages,
// shutdown and many waiters.
package late

import (
	"fmt"
	"strings"
	"time"

	"coordd/internal/testrig/cluster"
)

// Holder asks a client, whose requests go through the case's Proxy, for one step:
//
//	acquire KIND NAME TTL WAIT   "held" or "failed"; the durations are in milliseconds
//	cancel                       no answer; it ends the acquisition under way
//	close                        no answer; it closes the client
//	lead NAME                    "started"; it runs an election whose leader keeps setting NAME:data, with a timeout of 3 s
//	crowd NAME COUNT             "done" when so many concurrent waiters have each held the lock
//	release                      "released" or "lost"
//	fence                        "ok" or "fenced"
//	lost                         "yes" or "no"
//
// The kinds are lock, named (whose owner is "me"), shared, leased (a lock under a lease), term (of an election) and lease.
type Holder func(step string) string

// Case is a sequence of steps, with semicolons between them. "STEP -> ANSWER" is one for the Holder, or if it is in upper
// case a command of an operator. "silence", "hang-up" and "commit" trap the next request with the words that follow,
// "trapped" waits for it, and "deliver" sends it to the node at last. "& STEP" starts a step that "join -> ANSWER" ends.
// "down" and "up" begin and end an outage, "await KEY" waits for a key, and "few" limits the open connections.
type Case struct {
	Name, Kind, steps string
	Alone             bool // its load would disturb other cases
}

const (
	timed     = "lock named shared leased" // a campaign has no timeout
	locks     = timed + " term"
	blocked   = "LOCK NAME other 600000 -> ; "
	unblock   = "UNLOCK NAME other -> 1; "
	acquired  = "acquire KIND NAME 3000 60000 -> held; "
	waiting   = "hang-up WAIT; & acquire KIND NAME 60000 60000; trapped; "
	isFree    = "deliver; EXISTS NAME -> 0"
	cancelled = "& acquire KIND NAME 60000 60000; trapped; cancel; join -> failed; "
)

var table = []struct{ name, kinds, steps string }{
	{"try after cancel", locks, "silence LOCK; " + cancelled + isFree},
	{"wait after cancel", locks, blocked + "silence WAIT; " + cancelled + unblock + isFree},
	{"try after timeout", timed, "silence LOCK; acquire KIND NAME 60000 300 -> failed; trapped; " + isFree},
	{"wait after timeout", timed, blocked + "silence WAIT; acquire KIND NAME 60000 3000 -> failed; trapped; " + unblock + isFree},
	{"try after release", locks, "hang-up LOCK; " + acquired + "trapped; release -> released; " + isFree},
	{"wait after release", locks, blocked + waiting + unblock + "join -> held; release -> released; " + isFree},
	{"renewal after release", locks, acquired + "hang-up EARLY LOCK; trapped; release -> released; " + isFree},
	{"renewal after DEL", locks, acquired + "DEL NAME -> 1; sleep; lost -> yes; EXISTS NAME -> 0"},
	{"renewal after the next hold", "named", acquired + "hang-up EARLY LOCK; trapped; release -> released; " +
		"LOCK NAME me 600000 SHARED -> ; deliver; LOCK NAME other 1 SHARED -> ; sleep; EXISTS NAME -> 1"},
	{"release after the next hold", "named", acquired + "hang-up UNLOCK; release -> released; trapped; LOCK NAME me 600000 -> ; deliver; EXISTS NAME -> 1"},
	{"FENCED", locks, "acquire KIND NAME 600000 60000 -> held; fence -> ok; DEL NAME -> 1; " + blocked + "fence -> fenced; lost -> yes; fence -> fenced"},
	{"COMMITTED", locks + " lease", acquired + "commit EARLY; trapped; deliver; trapped; deliver; trapped; deliver; trapped; deliver; lost -> no"},
	{"outage below the TTL", locks, "acquire KIND NAME 60000 60000 -> held; down; sleep; up; fence -> ok; lost -> no; release -> released"},
	{"outage beyond the TTL", locks + " lease", acquired + "down; sleep; lost -> yes; up"},
	{"outage beyond the timeout", "term", "lead NAME -> started; await NAME:data; down; sleep; sleep; DEL NAME:data -> 1; up; await NAME:data"},
	{"outage while waiting", locks, blocked + waiting + "down; sleep; " + unblock + "up; join -> held"},
	{"close while waiting", "lock named shared term", blocked + waiting + "close; join -> failed"},
	{"close while holding", locks, acquired + "close; sleep; lost -> yes"},
	{"many waiters", "crowd", blocked + "& crowd NAME 400; sleep; few; " + unblock + "join -> done"},
}

// Cases returns each case for each kind of hold.
func Cases() (all []Case) {
	for _, row := range table {
		for kind := range strings.FieldsSeq(row.kinds) {
			all = append(all, Case{row.name + " of " + kind, kind, row.steps, kind == "crowd"})
		}
	}
	return all
}

// Run plays a case on a lock's name, and returns its first deviation. operator is a connection to the node.
func (c Case) Run(name string, holder Holder, proxy *Proxy, operator *cluster.Client) error {
	var request []string
	caught, joined := make(chan []string, 100), make(chan string, 1)
	for line := range strings.SplitSeq(strings.NewReplacer("NAME", name, "KIND", c.Kind).Replace(c.steps), "; ") {
		step, want, _ := strings.Cut(line, " -> ")
		args, got := strings.Fields(step), want
		switch args[0] {
		case "silence", "hang-up", "commit":
			proxy.trap.Store(&trap{args[1:], map[string]action{"hang-up": hangUp, "commit": commit}[args[0]], caught})
		case "trapped":
			select {
			case request = <-caught:
			case <-time.After(time.Minute):
				got = "no such request"
			}
		case "deliver":
			if _, err := operator.Do(request...); err != nil {
				got = err.Error()
			}
		case "sleep":
			time.Sleep(3500 * time.Millisecond)
		case "down", "up":
			proxy.setDown(args[0] == "down")
		case "few":
			if open := proxy.open(); open > 300 {
				got = fmt.Sprint(open, " connections")
			}
		case "await":
			for end := time.Now().Add(time.Minute); got == want; time.Sleep(50 * time.Millisecond) {
				if reply, err := operator.Do("EXISTS", args[1]); reply.Int == 1 {
					break
				} else if time.Now().After(end) {
					got = fmt.Sprint("no such key; error: ", err)
				}
			}
		case "&":
			go func() { joined <- holder(step[2:]) }()
		case "join":
			got = <-joined
		case strings.ToUpper(args[0]):
			if reply, err := operator.Do(args...); err != nil || reply.IsError() || want != "" && fmt.Sprint(reply.Int) != want || want == "" && reply.Int == 0 {
				got = fmt.Sprintf("%d %s (error: %v)", reply.Int, reply.Str, err)
			}
		default:
			got = holder(step)
		}
		if got != want {
			return fmt.Errorf("%s: %s: got %q; the trapped request is %q", c.Name, line, got, request)
		}
	}
	return nil
}
