package queue_test

import (
	"fmt"
	"testing"

	"coordd/commands"
)

func (r *rig) withoutWorkers() (n int) {
	r.Engine.Queues("*", func() bool { return true }, func(q commands.QueueSummary) { n += q.WithoutWorkers })
	return n
}

func TestPushedQueueLacksWorkersUnlessItIsPaused(t *testing.T) {
	r := newRig(t)
	r.do("QUEUEPUSH q a")
	r.pass(6 * minute)
	expect(t, "after a push", r.withoutWorkers(), "1")
	r.do("QUEUEPAUSE q")
	r.pass(6 * minute)
	expect(t, "paused", r.withoutWorkers(), "0")
	r.do("QUEUERESUME q")
	expect(t, "resumed", r.withoutWorkers(), "1")
}

func TestPauseOutlastsAnEmptyQueueUntilItIsResumed(t *testing.T) {
	r := newRig(t)
	r.do("QUEUEPAUSE q")
	r.pass(30 * day)
	r.Log = r.Restored()
	expect(t, "after a month", r.column("paused", "QUEUESCAN", "FULL"), "[1]")
	r.do("QUEUERESUME q")
	r.pass(20 * minute)
	r.pass(7 * day)
	expect(t, "a week after that", r.hiddenKeys(), "0")
}

func TestTotalsCountEachEndOfADelivery(t *testing.T) {
	for end, want := range map[string]string{
		"ACK q %d": "1 0 0", "NACK q %d": "0 1 1", "DEADLETTER q %d": "0 1 1", "EXTEND q %d PX 1": "0 1 1",
		"NACK q %d UNTRIED": "0 0 0", "NACK q %d POSTPONE 1": "0 0 0", "QUEUEDISCARD q RESERVED %d": "0 0 0",
	} {
		r := newRig(t)
		r.do("LPUSH q a")
		r.do(end, r.do("RESERVE q w PX 1000 MAXTRIES 1").Elems[0].Int)
		r.pass(day)
		r.Log = r.Restored()
		total := func(field string) string { return r.column(field, "QUEUESCAN", "FULL")[0] }
		expect(t, end, fmt.Sprint(total("finished"), " ", total("failed"), " ", total("dead-lettered")), want)
	}
}

func TestStateSelectsReservedOrDelayedItems(t *testing.T) {
	r := newRig(t)
	r.do("LPUSH q waits runs")
	r.do("NACK q %d DELAY 1000", r.do("RESERVE q w PX 1000").Elems[0].Int)
	r.do("RESERVE q w PX 1000")
	expect(t, "reserved", r.column("item", "RESERVEDSCAN q", "STATE reserved FULL"), "[runs]")
	expect(t, "delayed", r.column("item", "RESERVEDSCAN q", "FULL STATE DELAYED MATCH w"), "[waits]")
	expect(t, "another", r.Do(r.now, "RESERVEDSCAN", "q", "0", "STATE", "dead").Str, "ERR STATE is neither RESERVED nor DELAYED")
}
