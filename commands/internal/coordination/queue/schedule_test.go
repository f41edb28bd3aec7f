package queue_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "time/tzdata"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/commands/machine"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/features"
	"coordd/ring"
	"coordd/store"
)

// popAll empties a list at a log time, and returns its items in the order of delivery.
func popAll(l *enginetest.Log, now int64, list string) string {
	var items []string
	for _, item := range l.Do(now, "RPOP", list, "1000000").Elems {
		items = append(items, item.Str)
	}
	return strings.Join(items, " ")
}

// A step is a log time and either a command, or "=" and the items that q has received since the last check.
func TestSchedule(t *testing.T) {
	for name, steps := range map[string]string{
		"on time, and once":      "1000 SCHEDULE q a DELAY 500|1499 =|1500 = a|9000 =",
		"in the order due":       "1000 SCHEDULE q d DELAY 30|1000 SCHEDULE q a AT 1010|1000 SCHEDULE q b DELAY 20|1000 SCHEDULE q c DELAY 20|2000 = a b c d",
		"without drift":          "1000 SCHEDULE q a DELAY 100 EVERY 100|1130 = a|1199 =|1200 = a",
		"after an outage":        "1000 SCHEDULE q a DELAY 100 EVERY 100|9050 = a|9099 =|9100 = a",
		"aligned to the past":    "1234 SCHEDULE q a AT 0 EVERY 1000|1234 = a|1999 =|2000 = a",
		"declared again":         "1000 SCHEDULE q a DELAY 100 EVERY 100 ID j|1050 SCHEDULE q a DELAY 0 EVERY 100 ID j|1099 =|1100 = a",
		"with another period":    "1000 SCHEDULE q a DELAY 100 EVERY 100 ID j|1050 SCHEDULE q a DELAY 100 EVERY 70 ID j|1149 =|1150 = a|1220 = a",
		"with another item":      "1000 SCHEDULE q a DELAY 100 EVERY 100 ID j|1050 SCHEDULE q b DELAY 100 EVERY 100 ID j|1149 =|1150 = b",
		"changed, from the past": "1234 SCHEDULE q a AT 0 EVERY 1000 ID j|1300 SCHEDULE q b AT 0 EVERY 1000 ID j|1400 SCHEDULE q c AT 0 EVERY 500 ID j|1499 = a|1500 = c",
		"changed, without delay": "1000 SCHEDULE q a DELAY 0 EVERY 100 ID j|1050 SCHEDULE q b DELAY 0 EVERY 100 ID j|1099 = a|1100 = b|1110 SCHEDULE q b DELAY 0 EVERY 20 ID j|1129 =|1130 = b",
		"changed, with a delay":  "1000 SCHEDULE q a DELAY 10 EVERY 100 ID j|1050 SCHEDULE q b DELAY 10 EVERY 100 ID j|1109 = a|1110 = b",
		"changed while overdue":  "1000 SCHEDULE q a CRON @hourly ID j|1000 coordd.pause-repeats true|3600000 coordd.pause-repeats false|3600001 SCHEDULE q b CRON @daily ID j|86399999 = b|86400000 = b",
		"by the calendar":        "1000 SCHEDULE q a CRON @hourly|3599999 =|3600000 = a|3600001 =|36000001 = a|39599999 =|39600000 = a",
		"by another calendar":    "1000 SCHEDULE q a CRON @daily ID j|2000 SCHEDULE q a CRON @hourly ID j|3600000 SCHEDULE q b CRON @hourly ID j|7199999 = a|7200000 = b",
		"skipped while queued":   "1000 SCHEDULE q a DELAY 0 EVERY 100 SKIPIFPENDING|1100 LPUSH q x|1200 = a x|1299 =|1300 = a",
		"skipped while reserved": "1000 SCHEDULE q a DELAY 0 EVERY 100 ID j SKIPIFPENDING|1000 RESERVE q w PX 9000|1100 =|1150 ACK q 1|1200 = a",
		"skipped after a change": "1000 SCHEDULE q a DELAY 0 EVERY 100 SKIPIFPENDING ID j|1050 SCHEDULE q b DELAY 0 EVERY 100 SKIPIFPENDING ID j|1100 = a|1200 = b",
		"skipping from now on":   "1000 SCHEDULE q a DELAY 100 EVERY 100 ID j|1050 SCHEDULE q a DELAY 100 EVERY 100 ID j SKIPIFPENDING|1100 = a|1200 DEL x|1300 = a",
		"before a numeric ID":    "1000 SCHEDULE q a DELAY 10|1000 SCHEDULE q b DELAY 20 ID 1|2000 = a b",
		"debounced":              "1000 SCHEDULE q a DELAY 100 ID j|1050 SCHEDULE q a DELAY 100 ID j|1149 =|1150 = a|9000 =",
		"brought forward":        "1000 SCHEDULE q a DELAY 100 EVERY 100 ID j|1050 SCHEDULE q b DELAY 0 ID j|9000 = b",
		"beside a numeric ID":    "1000 SCHEDULE q a DELAY 10 ID 90000000000001|1000 SCHEDULE q b DELAY 20|2000 = a b",
		"after a rename":         "1000 LPUSH q x|1000 SCHEDULE q a DELAY 10|1000 RENAME q r|2000 = a",
		"flushed":                "1000 SCHEDULE q a DELAY 10|1000 FLUSHALL|2000 =",
		"swapped":                "1000 SCHEDULE q a DELAY 10|1000 SWAPDB 0 1|2000 =|2000 SWAPDB 0 1|2000 = a",
		"behind another type":    "1000 SCHEDULE q a DELAY 10|1000 SCHEDULE q b DELAY 20 EVERY 5000|1000 SET q x|1500 DEL q|2499 =|2500 = a b|6019 =|6020 = b",
		"paused": "1000 SCHEDULE q r DELAY 100 EVERY 5000|1000 SCHEDULE q a DELAY 100|1000 coordd.pause-repeats true|1100 = a|2100 =|" +
			"2500 coordd.pause-repeats false|3100 = r|6099 =|6100 = r",
	} {
		for _, restores := range []bool{false, true} {
			l := enginetest.NewLog(t)
			for step := range strings.SplitSeq(steps, "|") {
				args := strings.Fields(step)
				now, _ := strconv.ParseInt(args[0], 10, 64)
				if args[1] != "=" {
					if reply := l.Do(now, args[1:]...); reply.IsError() {
						t.Fatalf("%s: %s: %s", name, step, reply.Str)
					}
				} else if got := popAll(l, now, "q"); got != strings.Join(args[2:], " ") {
					t.Errorf("%s, restores %v: %s, but got %q", name, restores, step, got)
				}
				if restores {
					l = l.Restored()
				}
			}
		}
	}
}

func TestBacklogOfScheduledItemsStallsNobody(t *testing.T) {
	const items = 3*store.MaxScheduledPerEntry + 1
	for _, lists := range []int{1, items} {
		l := enginetest.NewLog(t)
		var want []string
		for i := range items {
			want = append(want, strconv.Itoa(i))
			l.Do(1000, "SCHEDULE", fmt.Sprint("q", i%lists), want[i], "DELAY", "1000")
		}
		l.Do(1000, "LPUSH", "other", "x")
		l.Do(1000, "RESERVE", "other", "w", "PX", "1500")
		replica := l.Restored()
		for entry, args := range [][]string{{"LLEN", "other"}, {"SCHEDULE", "q0", "x", "DELAY", "9000"}, {"QUEUEINFO", "q0"}} {
			if reply := l.Do(3000, args...); entry == 0 && reply.Int != 1 {
				t.Error("a reservation waits behind the backlog")
			}
			replica.Do(3000, args...)
			replica = replica.Restored()
			var totals commands.QueueTotals
			l.Engine.Inspect(0, func(tx *store.Tx) { totals.AddRegistered(tx, 0, 2*items) })
			if pushed := totals.Ready - 1; pushed != (entry+1)*store.MaxScheduledPerEntry {
				t.Errorf("%d lists: %d items after %d entries", lists, pushed, entry+1)
			}
			if next := l.Engine.NextDeadline(); next != 3001 {
				t.Errorf("%d lists: the next entry is wanted at %d, and reads wait for all that is due by their time", lists, next)
			}
		}
		if l.Engine.Hash() != replica.Engine.Hash() {
			t.Errorf("%d lists: the replicas differ", lists)
		}
		if lists == 1 && !slices.Equal(strings.Fields(popAll(l, 3001, "q0")), want) {
			t.Error("the items are not in order")
		}
	}
}

func TestLargeScheduledItems(t *testing.T) {
	l := enginetest.NewLog(t)
	for range 3 {
		l.Do(1000, "SCHEDULE", "q", strings.Repeat("x", 1<<20), "DELAY", "1", "EVERY", "1")
	}
	if reply := l.Do(1000, "SCHEDULE", "q", strings.Repeat("x", 1<<20+1), "DELAY", "1", "EVERY", "1"); !strings.Contains(reply.Str, "larger than 1 MB") {
		t.Errorf("above the limit: %v", reply)
	}
	if pushed := l.Do(2000, "LLEN", "q").Int; pushed != 1 {
		t.Errorf("one entry has pushed %d MB", pushed)
	}
}

func TestScheduledQueueStaysInUse(t *testing.T) {
	const day = 24 * 3600 * 1000
	l := enginetest.NewLog(t)
	l.Do(1000, "SCHEDULE", "q", "a", "DELAY", strconv.Itoa(2*day))
	for _, now := range []int64{day, 2*day + 1000, 3 * day} {
		if l.Do(now, "DBSIZE"); len(l.Do(now, "QUEUESCAN", "0").Elems[1].Elems) != 1 {
			t.Errorf("at %d it is not a queue, and could be evicted", now)
		}
	}
}

func TestScheduleNeedsFeatureVersion3(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(features.V2)
	for _, line := range []string{"SCHEDULE q a DELAY 1", "UNSCHEDULE q 1", "SCHEDULESCAN q 0"} {
		if reply := l.Do(1000, strings.Fields(line)...); !strings.HasPrefix(reply.Str, "ERR unknown command") {
			t.Errorf("%s: %v", line, reply)
		}
	}
}

func TestItemThatComesDueDuringAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := machine.Standalone(1).Table()
		c := shardtest.New(table, 2, func(int, *commands.Engine) {})
		from := c.Map().Owner(ring.SlotOf("q"))
		c.Do(from, "SCHEDULE", "q", "relative", "DELAY", "100")
		c.Do(from, "SCHEDULE", "q", "absolute", "AT", fmt.Sprint(time.Now().UnixMilli()+200), "EVERY", "5000")
		move := c.Release(shardtest.SlotsOf("q"), 1-from)
		time.Sleep(time.Second)
		for group := range 2 {
			if keys := c.Do(group, "DBSIZE").Int; keys != 0 {
				t.Errorf("group %d has pushed to a slot that it does not serve", group)
			}
		}
		move.Activate()
		move.Finish()
		if got := c.Do(1-from, "LRANGE", "q", "0", "-1").Elems; len(got) != 2 || got[0].Str != "absolute" || c.Engine(from).NextDeadline() != 0 {
			t.Errorf("the destination has %v, and the source a deadline at %d", got, c.Engine(from).NextDeadline())
		}
	})
}

// The items are stored at feature version 8. The three hours include both passes of 02:00 to 03:00.
func TestCronInARepeatedHour(t *testing.T) {
	start := time.Date(2024, 10, 26, 23, 1, 0, 0, time.UTC)
	for _, c := range []struct {
		expression    string
		feature, runs int
	}{
		{"*/5 * * * *", features.V8, 24},
		{"*/5 * * * *", features.V9, 36},
		{"30 2 * * *", features.V9, 1},
	} {
		l := enginetest.NewLog(t)
		l.Engine.SetFeatureVersion(features.V8)
		args := []string{"SCHEDULE", "q", "a", "CRON", c.expression, "TZ", "Europe/Berlin"}
		l.Do(start.UnixMilli(), commands.ResolveZone(args, func() time.Time { return start })...)
		l = l.Restored()
		l.Engine.SetFeatureVersion(c.feature)
		runs := 0
		for minute := range time.Duration(180) {
			runs += len(popAll(l, start.Add(minute*time.Minute).UnixMilli(), "q"))
		}
		if runs != c.runs {
			t.Errorf("%s at feature version %d: %d runs, want %d", c.expression, c.feature, runs, c.runs)
		}
	}
}

// The node that received the command knew a zone that this replica does not.
func TestApplyUsesOnlyTheLoggedZone(t *testing.T) {
	l := enginetest.NewLog(t)
	now := time.Date(2024, 3, 30, 12, 0, 0, 0, time.UTC)
	args := commands.ResolveZone([]string{"SCHEDULE", "q", "a", "ID", "TZ", "SKIPIFPENDING", "CRON", "0 9 * * *", "TZ", "Europe/Berlin"}, func() time.Time { return now })
	args[9] = strings.Replace(args[9], "Europe/Berlin", "Mars/Olympus", 1)
	l.Do(now.UnixMilli(), args...)
	for _, hours := range []time.Duration{19, 43} {
		l = l.Restored()
		if due := now.Add(hours * time.Hour).UnixMilli(); popAll(l, due-1, "q") != "" || popAll(l, due, "q") != "a" {
			t.Errorf("no push after %d hours", hours)
		}
	}
}
