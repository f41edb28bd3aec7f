package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/internal/features"
	"coordd/internal/resputil"
)

// delivery is one item of RESERVE with WITHID.
type delivery struct {
	ticket, tries, enqueued int64
	id                      string
}

// take reserves the next item of q.
func (r *rig) take(options string) delivery {
	r.T.Helper()
	e := r.do("RESERVE q w PX 1000 WITHID %s", options).Elems
	if len(e) == 0 {
		r.T.Fatalf("nothing was reserved")
	}
	return delivery{ticket: e[0].Int, tries: e[2].Int, id: e[len(e)-2].Str, enqueued: e[len(e)-1].Int}
}

func (r *rig) state(id string) string {
	return resputil.Field(r.do("QUEUEFIND q %s", id), "state").Str
}

// The ways in which a reserved job comes back, with the try that its next delivery is.
var returns = []struct {
	steps string
	tries int64
}{
	{"NACK q $", 2},
	{"NACK q $ BACK", 2},
	{"NACK q $ DELAY 500", 2},
	{"NACK q $ DELAY 600000; QUEUERETRY q DELAYED $", 2},
	{"NACK q $ UNTRIED", 1},
	{"NACK q $ POSTPONE 500", 1},
	{"LLEN q", 2}, // it expires
	{"NACK q $; RENAME q other; COPY other q", 2},
	{"DEADLETTER q $; QUEUERETRY q DEAD TICKET $", 1},
	{"DEADLETTER q $; QUEUERETRY q DEAD COUNT 1", 1},
	{"DEADLETTER q $; RENAME {q}:dead q", 1},
}

func TestAJobKeepsItsIdentityHoweverItReturns(t *testing.T) {
	long := strings.Repeat("x", 300)
	for _, push := range []string{"QUEUEPUSH q a", "QUEUEPUSH q " + long, "LPUSH q a", "QUEUEPUSHNX q order-7 a", "SCHEDULE q a DELAY 0"} {
		for _, c := range returns {
			r := newRig(t)
			pushed := r.now
			r.do("%s", push)
			if !strings.HasPrefix(push, "LPUSH") {
				r.pass(50)
			}
			first := r.take("")
			for step := range strings.SplitSeq(c.steps, "; ") {
				r.Log = r.Restored()
				r.do("%s", strings.ReplaceAll(step, "$", fmt.Sprint(first.ticket)))
			}
			r.pass(1000)
			r.Log = r.Restored()
			state, again := r.state(first.id), r.take("")
			if first.id == "" || again.id != first.id || first.enqueued != pushed || again.enqueued != pushed || again.tries != c.tries || state != "ready" {
				t.Errorf("%.30s; %s: delivered as %+v, then %s and %+v", push, c.steps, first, state, again)
			}
		}
	}
}

func TestEqualItemsShareNoHistory(t *testing.T) {
	// The list has a new item at its left, and an equal one that has failed at its right.
	for command, want := range map[string]string{
		"LLEN q":                      "[2 1]",
		"RPOP q":                      "[1]",
		"LPOP q":                      "[2]",
		"LREM q -1 a":                 "[1]",
		"LREM q 1 a":                  "[2]",
		"LTRIM q 0 0":                 "[1]",
		"LSET q -1 a":                 "[1 1]",
		"RPUSH q a":                   "[1 2 1]",
		"LINSERT q AFTER a a":         "[2 1 1]",
		"LMOVE q q LEFT RIGHT":        "[1 2]",
		"LMOVE q {q}other RIGHT LEFT": "[1]",
	} {
		r := newRig(t)
		r.do("LPUSH q a a")
		r.do("NACK q %d", r.take("").ticket)
		r.do("%s", command)
		var tries []int64
		for r.do("LLEN q").Int > 0 {
			tries = append(tries, r.take("").tries)
		}
		expect(t, command, tries, want)
	}
}

func TestEqualDeadLettersKeepTheirOwnErrors(t *testing.T) {
	for command, want := range map[string]string{"LPOP {q}:dead": "[second first]", "RPOP {q}:dead": "[third second]", "LPUSH {q}:dead a": "[ third second first]"} {
		r := newRig(t)
		for _, reason := range []string{"first", "second", "third"} {
			r.fail("q", "a", "MAXTRIES 1", reason)
		}
		r.do("%s", command)
		expect(t, command, r.column("error", "DEADSCAN q", ""), want)
	}
}

func TestGeneratedIDsDiffer(t *testing.T) {
	r, other := newRig(t), newRig(t) // as two groups, at the same index and time
	var ids []string
	for queue, group := range map[string]*rig{"q": r, "p": other} {
		group.do("QUEUEPUSH %s a a", queue)
		group.do("QUEUEPUSH %s a", queue)
		group.do("LPUSH %s a a", queue)
		group.do("SCHEDULE %s a DELAY 0", queue)
		group.do("SCHEDULE %s a DELAY 0", queue)
		group.do("RESERVE %s w PX 1000 COUNT 9", queue)
		ids = append(ids, group.column("id", "RESERVEDSCAN "+queue, "FULL")...)
	}
	slices.Sort(ids)
	expect(t, "distinct IDs", len(slices.Compact(ids)), "14")
}

func TestARunOfAScheduleIsTheSameAfterARestore(t *testing.T) {
	for _, when := range []string{"DELAY 60000", "DELAY 60000 EVERY 86400000", "AT 1700000060000", "AT 1700000060000 EVERY 86400000"} {
		r := newRig(t)
		due := r.now + minute
		r.do("SCHEDULE q a %s ID nightly", when)
		restored := &rig{r.Restored(), r.now}
		r.pass(minute + 3)
		restored.pass(90 * minute)
		run, repeat := r.take(""), restored.take("")
		if run.id != repeat.id || run.enqueued != due || repeat.enqueued != due {
			t.Errorf("%s: ran as %+v and as %+v", when, run, repeat)
		}
		r.do("ACK q %d", run.ticket)
		if r.pass(day); strings.Contains(when, "EVERY") {
			if next := r.take(""); next.id == run.id || next.enqueued != due+day {
				t.Errorf("%s: the next run is %+v", when, next)
			}
		}
	}
}

func TestALateRunIsTheLastThatItStandsFor(t *testing.T) {
	for _, when := range []string{"DELAY 60000 EVERY 86400000", "CRON @daily"} {
		for days := range int64(4) {
			r := newRig(t)
			r.do("SCHEDULE q a %s ID nightly", when)
			restored := &rig{r.Restored(), r.now}
			var runs []string
			for range days + 1 {
				r.pass(day)
				run := r.take("")
				r.do("ACK q %d", run.ticket)
				runs = append(runs, run.id)
			}
			restored.pass((days + 1) * day)
			if got := restored.take("").id; got != runs[days] {
				t.Errorf("%s: after the runs %q a restore ran %s", when, runs, got)
			}
		}
	}
}

func TestSchedulesOfOneNameAndTimeHaveTheirOwnRuns(t *testing.T) {
	r := newRig(t)
	var ids []string
	for _, item := range []string{"a", "b"} {
		r.do("SCHEDULE q %s AT 1000 ID reminder", item)
		r.pass(1)
		ids = append(ids, r.take("").id)
	}
	if ids[0] == ids[1] {
		t.Errorf("both ran as %s", ids[0])
	}
}

func TestAChosenIDIsTakenInEveryStateUntilItExpires(t *testing.T) {
	for steps, want := range map[string]string{
		"LLEN q":                          "ready",
		"RPOP q":                          "removed",
		"DEL q":                           "removed",
		"take":                            "reserved",
		"take; NACK q $ DELAY 600000":     "delayed",
		"take; ACK q $":                   "finished",
		"take; QUEUEDISCARD q RESERVED $": "removed",
		"take; DEADLETTER q $":            "dead",
		"take; NACK q $ DELAY 600000; ACK q $ FORCE":                  "finished",
		"take; DEADLETTER q $; QUEUEDISCARD q DEAD TICKET $":          "removed",
		"take; DEADLETTER q $; QUEUEDISCARD q DEAD TICKET $ FINISHED": "finished",
	} {
		r := newRig(t)
		r.do("QUEUEPUSHNX q order-7 a PX 500")
		var ticket int64
		for step := range strings.SplitSeq(steps, "; ") {
			if step == "take" {
				ticket = r.take("").ticket
			} else {
				r.do("%s", strings.ReplaceAll(step, "$", fmt.Sprint(ticket)))
			}
		}
		r.pass(499)
		r.Log = r.Restored()
		expect(t, steps, r.state("order-7"), want)
		expect(t, steps+": the total", r.column("finished", "QUEUESCAN", "FULL")[0] == "1", fmt.Sprint(want == "finished"))
		expect(t, steps+": a second push", r.do("QUEUEPUSHNX q order-7 b").Int, "0")
		r.pass(1)
		expect(t, steps+": it is found later", r.state("order-7") != "", fmt.Sprint(want != "finished" && want != "removed"))
		expect(t, steps+": a later push", r.do("QUEUEPUSHNX q order-7 b").Int, "1")
	}
}

func TestAnEarlierJobWithAnIDDoesNotFinishTheNext(t *testing.T) {
	r := newRig(t)
	r.do("QUEUEPUSHNX q order-7 a PX 10")
	first := r.take("")
	r.pass(10)
	r.do("QUEUEPUSHNX q order-7 b")
	expect(t, "before the ACK", r.state("order-7"), "ready")
	r.do("ACK q %d", first.ticket)
	expect(t, "after it", r.state("order-7"), "ready")
}

func TestAgeOfTheOldestReadyJob(t *testing.T) {
	for steps, want := range map[string]string{
		"LLEN q":                     "[5000]",
		"RPUSH q urgent":             "[5000]",
		"RPOP q":                     "[2000]",
		"RESERVE q w PX 9; NACK q 1": "[2000]",
		"DEL q":                      "[-1]",
		"DEL q; LPUSH q a":           "[-1]",
	} {
		r := newRig(t)
		r.do("QUEUEPUSH q a")
		r.pass(3000)
		r.do("QUEUEPUSH q b")
		r.pass(2000)
		for step := range strings.SplitSeq(steps, "; ") {
			r.do("%s", step)
		}
		expect(t, steps, r.column("ready-age", "QUEUESCAN", "FULL"), want)
	}
}

func TestItemsOfFeatureVersion8KeepTheirHistories(t *testing.T) {
	r := newRig(t)
	r.Engine.SetFeatureVersion(features.V8)
	r.fail("q", "dead", "MAXTRIES 1", "old")
	r.fail("q", "a", "", "boom")
	r.do("RPUSH q b")
	reserved := r.do("RESERVE q w PX 1000").Elems[0].Int
	r.Engine.SetFeatureVersion(features.V9)
	r.do("QUEUEPUSH q a")
	r.do("NACK q %d", reserved)
	r.fail("q", "dead", "MAXTRIES 1", "new")
	expect(t, "tries", []int64{r.take("").tries, r.take("").tries, r.take("").tries}, "[2 2 1]")
	expect(t, "errors", r.column("error", "DEADSCAN q", ""), "[new old]")
}
