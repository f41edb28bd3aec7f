package crossgroup

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/testing/short"
)

// crash stops a node at one of its proposals.
type crash struct {
	at      int
	applied bool // that proposal is applied, and only its reply is lost

	mu    sync.Mutex // guards all below
	count int
	late  []func() ([][]byte, error) // the lost proposals
}

func (c *crash) intercept(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.count++; {
	case c.count < c.at:
		return apply()
	case c.count == c.at && c.applied:
		_, _ = apply()
	default:
		c.late = append(c.late, apply)
	}
	return nil, errLost
}

func (c *crash) happened() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count >= c.at
}

// deliver applies the lost proposals, as if the node had only been paused.
func (c *crash) deliver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, apply := range c.late {
		_, _ = apply()
	}
}

var crashSetup = []string{"SET @an 10", "SET @bn 20", "SET @cn 30", "RPUSH @al x y", "SADD @cs m", "SET @aptr @cn"}

var crashCases = []struct{ line, reply string }{
	{"INCR @an ; INCR @bn", "[11 21]"},
	{"INCR @an ; INCR @bn ; INCR @cn", "[11 21 31]"},
	{"LMOVE @al @cl LEFT LEFT", "x"},
	{"RENAME @cs @as", "OK"},
	{`EVAL "redis.call('incr',KEYS[1]) return redis.call('incr',redis.call('get','@aptr'))" 1 @bn`, "31"},
	{"FLUSHDB ; SET @an 1", "[OK OK]"},
	{"ONCE 1 INCR @an ; INCR @bn ; INCR @cn", "[11 21 31]"},
	{"ONCE 1 INCR @an ; INCR @bn", "[11 21]"},
	{"ONCE 1 RENAME @cs @as", "OK"},
	{"ONCE 1 BLPOP @al 0", "[@al x]"},
	{"ONCE 1 BLPOP @al 0 UNLESS @bl @cl", "[@al x]"},
	{"ONCE 1 INCR @bn", "21"},
	{"INCR @an | INCR @bn | INCR @an", "[11 21 12]"},
	{incr + "@an | ONCE 1 INCR @bn | INCR @an", "[11 21 12]"},
}

func (r *rig) setUp(lines []string) *rig {
	for _, line := range lines {
		r.plain(line)
	}
	return r
}

// The coordinator stops at each of its steps, before or after the step is applied. So does the first
// leader that recovers. Every group restarts from a snapshot in between, and the lost steps arrive last.
func TestCrashAtEveryStep(t *testing.T) {
	short.Skip(t)
	for _, c := range crashCases {
		t.Run(c.line, func(t *testing.T) {
			var before, after string
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, 3).setUp(crashSetup)
				before = r.dump()
				r.check(c.line, c.reply)
				after = r.dump()
			})
			outcomes := map[bool]int{}
			for first, crashed := 2, true; crashed; first++ {
				for second, recoveryCrashed := 2, true; recoveryCrashed; second++ {
					synctest.Test(t, func(t *testing.T) {
						coordinator, leader := &crash{at: first / 2, applied: first%2 == 1}, &crash{at: second / 2, applied: second%2 == 1}
						outcomes[crashAndRecover(t, c.line, c.reply, before, after, coordinator, leader)]++
						crashed, recoveryCrashed = coordinator.happened(), leader.happened()
					})
				}
			}
			if outcomes[true] < 3 || outcomes[false] < 3 {
				t.Errorf("%d runs committed and %d aborted; want several of each", outcomes[true], outcomes[false])
			}
		})
	}
}

func crashAndRecover(t *testing.T, line, want, before, after string, coordinator, leader *crash) (committed bool) {
	r := newRig(t, 3).setUp(crashSetup)
	where := fmt.Sprintf("crashes at %d %v and %d %v", coordinator.at, coordinator.applied, leader.at, leader.applied)
	client, firstLeader := r.newNode(), r.newNode()
	client.on(coordinator.intercept)
	reply := client.run(line)
	if reply == "[]" { // no command of a pipeline has run
		reply = "error: no leader"
	}
	r.restart()
	firstLeader.on(leader.intercept)
	firstLeader.recoverFor(3 * time.Second)
	r.restart()
	r.recoverFor(3 * time.Second)
	state := r.dump()
	if leader.applied { // or else the lost steps arrive while the replies are still kept
		r.recoverFor(requestTimeout + time.Second)
		r.expectNoRecords()
	}
	switch committed = state == after; {
	case !committed && state != before:
		t.Errorf("%s: half a transaction:\n%s", where, state)
	case reply == want && !committed, reply == "error: no leader" && committed, reply != want && !strings.HasPrefix(reply, "error: "):
		t.Errorf("%s: the reply was %q, and committed is %v", where, reply, committed)
	}
	coordinator.deliver()
	leader.deliver()
	r.recoverFor(requestTimeout + time.Second)
	// A decision that was never ruled out may still commit, but only as a whole.
	if late := r.dump(); late != state && (late != after || reply == "error: no leader") {
		t.Errorf("%s: late steps have changed the state to\n%s", where, late)
	}
	if r.expectNoRecords(); strings.HasPrefix(line, "ONCE") {
		if r.check(line, want); r.dump() != after {
			t.Errorf("%s: after a repeat:\n%s", where, r.dump())
		}
	}
	time.Sleep(time.Minute)
	return committed
}

// The coordinator falls silent from each of its steps on, for long enough that a leader takes over.
func TestASlowCoordinatorGetsItsReply(t *testing.T) {
	for _, c := range crashCases {
		for at, stalled := int64(1), true; stalled; at++ {
			stalled = false
			inRig(t, fmt.Sprint(c.line, " from step ", at), func(r *rig) {
				var steps atomic.Int64
				resumed := make(chan struct{})
				r.setUp(crashSetup).on(func(_ string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
					if steps.Add(1) >= at {
						<-resumed
					}
					return apply()
				})
				reply, leader := r.start(c.line), r.newNode()
				leader.recoverFor(3 * time.Second)
				stalled = steps.Load() >= at
				close(resumed)
				got := reply()
				if got == "[]" { // a session sends such a pipeline again
					got = r.run(c.line)
				}
				if got != c.reply {
					r.Errorf("got %s, want %s", got, c.reply)
				}
				leader.recoverFor(requestTimeout + time.Second)
				r.expectNoRecords()
			})
		}
	}
}

func TestRecovery(t *testing.T) {
	const transfer = "INCR @an ; INCR @bn"
	inRig(t, "leaves a slow coordinator alone", func(r *rig) {
		resume := r.pauseAt(logcmd.TxnDecide)
		reply := r.start(transfer)
		r.newNode().recoverFor(4 * time.Second)
		if resume(); reply() != "[1 1]" || r.Stats().Aborted != 0 {
			r.Errorf("%+v", r.Stats())
		}
	})
	inRig(t, "a coordinator that was taken for dead tries again", func(r *rig) {
		paused := make(chan struct{})
		r.on(func(step string, _ int, apply func() ([][]byte, error)) ([][]byte, error) {
			if step != logcmd.TxnHold {
				<-paused
			}
			return apply()
		})
		reply, leader := r.start(transfer), r.newNode()
		leader.recoverFor(3 * time.Second)
		r.expect("INCR @an", "1")
		close(paused)
		if got := reply(); got != "[2 1]" || r.Stats() != (Stats{Committed: 1, Aborted: 1}) || leader.Stats().Recovered != 1 {
			r.Errorf("%s, %+v, %+v", got, r.Stats(), leader.Stats())
		}
	})
	inRig(t, "keys stay held while the decider is down", func(r *rig) {
		client := r.newNode()
		client.on((&crash{at: 2, applied: true}).intercept)
		client.check(transfer, "error: leader lost")
		r.cluster.Fail(1, errUnavailable)
		r.recoverFor(time.Minute)
		r.expect("GET @an", "WRONGGROUP a transaction holds")
		r.expect("INCR @aother", "1")
		r.check("INCR @an ; INCR @cn", "error: "+ErrHeld.Error())
		r.cluster.Fail(1, nil)
		r.recoverFor(3 * time.Second)
		r.check("MGET @an @bn @cn", "[1 1 nil]")
	})
	inRig(t, "nothing is held for a group without a leader", func(r *rig) {
		r.down = 1 << 1
		reply := r.start(transfer)
		r.expect("INCR @an", "1")
		if got := reply(); got != "error: no leader" {
			r.Error(got)
		}
	})
	for _, c := range []struct {
		name    string
		applied bool
		lost    int
		want    string
	}{{"committed", true, 2, "1"}, {"undecided", false, 2, "nil"}, {"decider lost", true, 1, "nil"}} {
		inRig(t, "offline, "+c.name, func(r *rig) {
			client := r.newNode()
			client.on((&crash{at: 2, applied: c.applied}).intercept)
			client.run(transfer)
			engines := []*commands.Engine{r.cluster.Engine(0), r.cluster.Engine(1), r.cluster.Engine(2)}
			engines[c.lost] = nil
			Settle(engines)
			r.expect("GET @an", c.want)
		})
	}
}
