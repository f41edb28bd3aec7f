package queue_test

import (
	"fmt"
	"testing"

	"coordd/commands/internal/coordination/queue"
)

func TestQueueStaysListedForAWeekAndLeavesNothing(t *testing.T) {
	r := newRig(t)
	r.fail("q", "a", "MAXTRIES 1", "e")
	r.do("DEL {q}:dead")
	r.pass(21 * minute)
	r.pass(7*day - 21*minute - 1)
	expect(t, "idle", r.column("idle", "QUEUESCAN", "FULL"), fmt.Sprint([]int{7*day - 1}))
	r.pass(1)
	expect(t, "hidden keys", r.hiddenKeys(), "0")
}

func TestQueueWithItemsStaysListed(t *testing.T) {
	for _, setUp := range [][]string{{"RESERVE q w PX 100", "LPUSH q a"}, {"LPUSH q a", "RESERVE q w PX 100"}, {"LPUSH q a", "RESERVE q w PX 100 MAXTRIES 1"}} {
		r := newRig(t)
		for _, line := range setUp {
			r.do("%s", line)
		}
		r.pass(30 * day)
		expect(t, fmt.Sprint(setUp), r.column("idle", "QUEUESCAN", "FULL"), fmt.Sprint([]int{30 * day}))
	}
}

func TestQueueWhoseWorkerNeverStartedIsWithoutWorkers(t *testing.T) {
	r := newRig(t)
	r.do("SCHEDULE q a DELAY 0")
	for _, want := range []string{"0", "1"} {
		r.pass(4 * minute)
		totals, _ := r.Engine.Totals("", func() bool { return true })
		expect(t, "queues without workers", totals.Queue.WithoutWorkers, want)
	}
}

func TestShortLivedNamesAreLimitedAndSpareTheOthers(t *testing.T) {
	r := newRig(t)
	r.do("RESERVE lasting w PX 100")
	r.pass(day)
	r.do("RESERVE lasting w PX 100")
	for i := range queue.MaxIdleQueues + 500 {
		r.do("RESERVE reply:%d w PX 100", i)
	}
	r.pass(21 * minute)
	if names := len(r.column("name", "QUEUESCAN", "")); names > queue.MaxIdleQueues+1 {
		t.Errorf("%d queues are listed", names)
	}
	expect(t, "the lasting queue", r.column("name", "QUEUESCAN", "MATCH lasting"), "[lasting]")
}
