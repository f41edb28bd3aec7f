package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A worker that asks at any times gets no more than the rate in any period, and is refused only near it.
func TestRateHoldsInEveryPeriod(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(t)
		rate, period := rapid.IntRange(1, 60).Draw(t, "rate"), rapid.SampledFrom([]int64{1, 40, 1000}).Draw(t, "period")
		r.do("QUEUELIMIT q RATE %d %d", rate, period)
		var times []int64
		since := func(from int64) (n int) {
			for _, time := range times {
				if time > from {
					n++
				}
			}
			return n
		}
		for range 60 {
			r.now += rapid.Int64Range(0, period/10+1).Draw(t, "pause")
			count := rapid.IntRange(1, 5).Draw(t, "count")
			r.do("LPUSH q %s", strings.Repeat("a ", count))
			got := len(r.do("RESERVE q w PX 600000 COUNT %d", count).Elems)
			for range got {
				times = append(times, r.now)
			}
			if since(r.now-period) > rate || got < count && since(r.now-period-period/32) < rate {
				t.Fatalf("at %d, %d of %d were delivered after %v", r.now, got, count, times)
			}
		}
	})
}

func TestEachEndOfAReservationFreesItsSlot(t *testing.T) {
	for _, end := range []string{"ACK q 1", "NACK q 1 BACK", "NACK q 1 DELAY 600000", "NACK q 1 POSTPONE 600000", "DEADLETTER q 1", "QUEUEDISCARD q RESERVED 1", "expire"} {
		r := newRig(t)
		r.do("QUEUELIMIT q CONCURRENCY 2")
		r.do("LPUSH q a b c d e")
		r.do("RESERVE q w PX 100")
		expect(t, end+": before", len(r.do("RESERVE q w PX 600000 COUNT 9").Elems), "1")
		if end == "expire" {
			r.pass(100)
		} else {
			r.do("%s", end)
		}
		r.Log = r.Restored()
		expect(t, end+": after", len(r.do("RESERVE q w PX 600000 COUNT 9").Elems), "1")
	}
}

func TestLimitsKeepAQueueListedUntilTheyAreRemoved(t *testing.T) {
	r := newRig(t)
	r.do("QUEUELIMIT q RATE 1 600000 CONCURRENCY 3")
	r.do("LPUSH q a b")
	r.do("ACK q %d", r.take("").ticket)
	r.do("RESERVE q w PX 100")
	r.do("DEL q")
	r.pass(30 * day)
	expect(t, "the rate", r.column("rate", "QUEUESCAN", "FULL"), "[1]")
	r.do("QUEUELIMIT q RATE 0 1")
	expect(t, "the other limit", r.column("concurrency", "QUEUESCAN", "FULL"), "[3]")
	r.do("QUEUELIMIT q CONCURRENCY 0")
	r.pass(30 * day)
	expect(t, "hidden keys", r.hiddenKeys(), "0")
}

func TestAPauseHasAReasonAndTimes(t *testing.T) {
	r := newRig(t)
	began := r.now
	describe := func() string {
		var fields []string
		for _, name := range []string{"paused", "pause-reason", "pause-since", "pause-until"} {
			fields = append(fields, r.column(name, "QUEUESCAN", "FULL")...)
		}
		return strings.Join(fields, "/")
	}
	r.do("QUEUEPAUSE q REASON outage PX 1000")
	r.pass(999)
	r.Log = r.Restored()
	expect(t, "a pause with an end", describe(), fmt.Sprintf("1/outage/%d/%d", began, began+1000))
	r.do("QUEUEPAUSE q")
	r.pass(30 * day)
	expect(t, "a repeat without one", describe(), fmt.Sprintf("1/outage/%d/0", began))
	r.do("QUEUEPAUSE q PX 5")
	r.pass(5)
	expect(t, "after its end", describe(), "0//0/0")
	r.do("QUEUEPAUSE q PX 5")
	r.do("QUEUERESUME q")
	expect(t, "after QUEUERESUME", describe(), "0//0/0")
	r.pass(30 * day)
	expect(t, "hidden keys", r.hiddenKeys(), "0")
}
