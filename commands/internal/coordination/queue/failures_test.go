package queue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/coordination/queue"
	"coordd/internal/features"
	"coordd/internal/testing/short"
)

func TestEveryKindOfFailureIsRecorded(t *testing.T) {
	r := newRig(t)
	r.fail("q", "nacked", "MAXTRIES 1", "boom")
	r.do("RPUSH q expired given-up untried")
	r.do("NACK q %d UNTRIED BACK ERROR ignored", r.do("RESERVE q w PX 100").Elems[0].Int)
	r.do("DEADLETTER q %d ERROR final", r.do("RESERVE q w PX 100").Elems[0].Int)
	r.do("RESERVE q other PX 100 MAXTRIES 1")
	r.pass(100)
	r.do("ACK q %d", r.do("RESERVE q w PX 100").Elems[0].Int)
	r.Log = r.Restored()
	for _, command := range []string{"FAILEDSCAN q", "DEADSCAN q"} {
		expect(t, command, r.column("item", command, ""), "[expired given-up nacked]")
		expect(t, command, r.column("worker", command, ""), "[other w w]")
		expect(t, command, r.column("error", command, ""), "[the reservation expired: its worker died, hung or lost its connection final boom]")
		expect(t, command, r.column("time", command, "MATCH ex*"), fmt.Sprint([]int64{r.now}))
	}
}

func TestQueueWhoseKeyHasAnotherTypeRecordsOneTimeout(t *testing.T) {
	r := newRig(t)
	r.do("LPUSH q a")
	r.do("RESERVE q w PX 100 MAXTRIES 1")
	r.do("SET {q}:dead text")
	for range 3 {
		r.pass(minute)
	}
	r.do("DEL {q}:dead")
	r.pass(minute)
	expect(t, "failures", r.column("item", "FAILEDSCAN q", ""), "[a]")
	expect(t, "dead letter", r.column("error", "DEADSCAN q", ""), fmt.Sprint(r.column("error", "FAILEDSCAN q", "")))
}

func TestLongTextsAreCutBetweenCharacters(t *testing.T) {
	r, long := newRig(t), strings.Repeat("€", 1000)
	r.fail("q", long, "MAXTRIES 1", long)
	expect(t, "error", r.column("error", "FAILEDSCAN q", "")[0], long[:510])
	expect(t, "item", r.column("item", "FAILEDSCAN q", "")[0], long[:255])
	expect(t, "size", r.column("item-bytes", "FAILEDSCAN q", ""), "[3000]")
	expect(t, "dead letter", r.column("item", "DEADSCAN q", "")[0], long)
}

func TestDeadLettersKeepTheirErrorsWhenOthersLeave(t *testing.T) {
	for removal, want := range map[string]string{
		"RPOP {q}:dead":                   "[e4 e3 e2]",
		"LMOVE {q}:dead q RIGHT LEFT":     "[e4 e3 e2]",
		"LREM {q}:dead 0 b":               "[e4 e3 e1]",
		"LPUSH {q}:dead foreign":          "[ e4 e3 e2 e1]",
		"QUEUERETRY q DEAD COUNT 2":       "[e4 e3]",
		"QUEUERETRY q DEAD ITEM a":        "[e4 e3 e2]",
		"QUEUEDISCARD q DEAD TICKET last": "[e3 e2 e1]",
	} {
		r := newRig(t)
		r.Engine.SetFeatureVersion(features.V8) // the last that goes by the text
		var ticket int64
		for i, item := range []string{"a", "b", "a", "a"} {
			ticket = r.fail("q", item, "MAXTRIES 1", fmt.Sprint("e", i+1))
		}
		r.do("%s", strings.Replace(removal, "last", fmt.Sprint(ticket), 1))
		r.pass(30 * day)
		expect(t, removal, r.column("error", "DEADSCAN q", ""), want)
		expect(t, "failures after a month", r.column("error", "FAILEDSCAN q", ""), "[]")
	}
}

func TestFailuresAreLimitedInNumber(t *testing.T) {
	short.Skip(t)
	r := newRig(t)
	for i := range queue.MaxDeadFailures + 1 {
		r.fail("q", fmt.Sprint(i), "MAXTRIES 1", "e")
	}
	expect(t, "failures", len(r.column("item", "FAILEDSCAN q", "")), fmt.Sprint(queue.MaxFailures))
	expect(t, "the first dead letter without its error", slices.Index(r.column("error", "DEADSCAN q", ""), ""), fmt.Sprint(queue.MaxDeadFailures))

	for i := range 499 {
		r.do("RESERVE q%d w PX 100", i)
	}
	r.fail("q", "last", "MAXTRIES 1", "e")
	expect(t, "failures among 500 queues", len(r.column("item", "FAILEDSCAN q", "")), fmt.Sprint(queue.MaxFailures))
}

func TestFailuresFitASmallMemoryLimit(t *testing.T) {
	r := newRig(t)
	r.Do(r.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: 1 << 20}.Command()...)
	for range 200 {
		r.fail("q", "a", "MAXTRIES 1", "e")
	}
	expect(t, "failures", len(r.column("item", "FAILEDSCAN q", "")), "128")
	expect(t, "the first dead letter without its error", slices.Index(r.column("error", "DEADSCAN q", ""), ""), "128")
	for i := range 15 {
		r.do("RESERVE other%d w PX 1", i)
	}
	r.fail("q", "a", "MAXTRIES 1", "e")
	expect(t, "the same among 16 queues", slices.Index(r.column("error", "DEADSCAN q", ""), ""), "128")
}

func TestQueuesHaveEqualSharesAtVersion7(t *testing.T) {
	r := newRig(t)
	r.Engine.SetFeatureVersion(features.V7)
	for i := range 499 {
		r.do("RESERVE q%d w PX 100", i)
	}
	for range queue.MaxFailures {
		r.fail("q", "a", "MAXTRIES 1", "e")
	}
	expect(t, "failures among 500 queues", len(r.column("item", "FAILEDSCAN q", "")), fmt.Sprint(queue.SharedFailures/500))
}

// The bound is 512 records, and each log has at most 128.
func TestOneBoundDropsTheOldestFailures(t *testing.T) {
	r := newRig(t)
	r.Do(r.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: 1 << 20}.Command()...)
	fail := func(q string, times int) {
		for range times {
			r.now++
			r.fail(q, "a", "", "e")
		}
	}
	kept := func() (counts []int) {
		for _, q := range strings.Fields("rare a b c d") {
			counts = append(counts, len(r.column("item", "FAILEDSCAN "+q, "")))
		}
		return counts
	}
	fail("rare", 5)
	fail("a", 2000)
	expect(t, "beside a queue that is at its own limit", kept(), "[5 128 0 0 0]")
	fail("b", 128)
	r.Log = r.Restored()
	fail("c", 128)
	fail("d", 126)
	expect(t, "above the bound", kept(), "[2 128 128 128 126]")

	r.now++
	r.fail("dead", "a", "MAXTRIES 1", "e") // has two records
	expect(t, "after a dead letter", kept(), "[0 128 128 128 126]")
	r.do("DEL {dead}:dead")
	fail("d", 1)
	expect(t, "once that is deleted", kept(), "[0 128 128 128 127]")

	for _, q := range strings.Fields("rare a b c d dead") {
		r.do("DEL %s", q)
	}
	r.pass(20 * minute)
	r.pass(8 * day)
	expect(t, "hidden keys after a week", r.hiddenKeys(), "0")
}

func TestFailuresFromVersion7JoinTheBound(t *testing.T) {
	r := newRig(t)
	r.Engine.SetFeatureVersion(features.V7)
	r.fail("old", "a", "MAXTRIES 1", "e")
	r.Engine.SetFeatureVersion(features.V8)
	r.Do(r.now, core.RequestLimits{Steps: core.DefaultMaxSteps, Budget: 1 << 20}.Command()...)
	r.pass(20 * minute)
	for i := range 512 {
		r.fail(fmt.Sprint("q", i%4), "a", "", "e")
	}
	expect(t, "errors", slices.Concat(r.column("error", "FAILEDSCAN old", ""), r.column("error", "DEADSCAN old", "")), "[]")
}

func TestWorkerOfADeadLetterListLeavesTheOtherErrors(t *testing.T) {
	r := newRig(t)
	for i := range queue.MaxFailures + 10 {
		r.fail("q", fmt.Sprint(i), "MAXTRIES 1", "e")
	}
	r.pass(8 * day)
	r.do("NACK {q}:dead %d", r.do("RESERVE {q}:dead w PX 100").Elems[0].Int)
	expect(t, "the first dead letter without its error", slices.Index(r.column("error", "DEADSCAN q", ""), ""), "-1")
	expect(t, "the worker's failures", r.column("item", "FAILEDSCAN {q}:dead", ""), "[0]")
	r.do("DEL {q}:dead")
	expect(t, "those without the list", r.column("item", "FAILEDSCAN {q}:dead", ""), "[0]")
}

func TestFailuresGiveWayWhileTheGroupIsFull(t *testing.T) {
	r := newRig(t)
	for range 3 {
		r.fail("q", "a", "", "before")
	}
	r.Do(r.now, commands.PauseRepeats(true)...)
	r.fail("q", "a", "", "full")
	expect(t, "one failure later", r.column("error", "FAILEDSCAN q", ""), "[full before]")
	for range 3 {
		r.fail("q", "a", "", "full")
	}
	expect(t, "still full", r.column("error", "FAILEDSCAN q", ""), "[]")
	r.Do(r.now, commands.PauseRepeats(false)...)
	r.fail("q", "a", "", "after")
	expect(t, "afterwards", r.column("error", "FAILEDSCAN q", ""), "[after]")
}

func TestLargeDeadLettersAreRetriedInSmallSteps(t *testing.T) {
	r := newRig(t)
	for range 6 {
		r.do("LPUSH {q}:dead %s", strings.Repeat("x", 1<<20))
	}
	expect(t, "moved", r.do("QUEUERETRY q DEAD COUNT 500").Int, "4")
}

func TestScheduleCountsItsSkippedRuns(t *testing.T) {
	r := newRig(t)
	const declare = "SCHEDULE q job DELAY 0 EVERY 1000 ID id SKIPIFPENDING"
	r.do(declare)
	pushed := fmt.Sprint([]int64{r.now})
	for range 3 {
		r.pass(1000)
	}
	r.do(declare)
	r.do("%s", strings.Replace(declare, "1000", "2000", 1))
	r.Log = r.Restored()
	expect(t, "last push", r.column("last-push", "SCHEDULESCAN q", "FULL"), pushed)
	expect(t, "skipped", r.column("skipped", "SCHEDULESCAN q", "SORTED FULL"), "[3]")
}
