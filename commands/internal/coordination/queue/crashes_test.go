package queue_test

import (
	"fmt"
	"strings"
	"testing"
)

// Each crash is a reservation that expires. The result has the fourth element of each reply, until there is none.
func TestWhichCrashIsTheLast(t *testing.T) {
	for _, c := range []struct{ options, whenSuspect, want, dead string }{
		{"MAXTRIES 10 CONCURRENT SUSPECTS", "ALONE", "00012", "[bad]"},
		{"MAXTRIES 10 SUSPECTS", "ALONE", "00012", "[bad]"},
		{"MAXTRIES 1 CONCURRENT SUSPECTS", "ALONE", "0012", "[bad]"},
		{"MAXTRIES 2 SUSPECTS", "ALONE", "002", "[bad]"},
		{"MAXTRIES 2 CONCURRENT SUSPECTS", "", "00111111", "[]"},
		{"MAXTRIES 6 CONCURRENT SUSPECTS", "ALONE CONCURRENT", "0001112", "[bad]"},
		{"CONCURRENT SUSPECTS", "ALONE", "00011111", "[]"},
		{"MAXTRIES 6 CONCURRENT", "ALONE", "000111", "[bad]"}, // as in 0.7.0
	} {
		r, got := newRig(t), ""
		r.do("LPUSH q bad")
		for len(got) < 8 {
			item := r.do("RESERVE q w PX 100 %s", c.options).Elems
			if len(item) == 0 {
				break
			}
			got += fmt.Sprint(item[3].Int)
			for option := range strings.FieldsSeq(c.whenSuspect) {
				if item[3].Int == 1 {
					r.do("EXTEND q %d %s 100", item[0].Int, option)
				}
			}
			r.pass(100)
			r.Log = r.Restored()
			r.pass(20 * minute) // for a suspect's delay
		}
		expect(t, fmt.Sprint(c), got, c.want)
		expect(t, fmt.Sprint(c), r.column("item", "DEADSCAN q", ""), c.dead)
	}
}

func TestOnlyAWorkerThatAsksHearsOfACrash(t *testing.T) {
	for options, want := range map[string]string{
		"MAXTRIES 9 SUSPECTS": "bad, dead [bad]", "MAXTRIES 9": "good, dead [bad]", "SUSPECTS": "good, dead [bad]",
	} {
		r := newRig(t)
		r.do("LPUSH q bad good")
		ticket := r.do("RESERVE q crashed PX 100 MAXTRIES 1 SUSPECTS BACK").Elems[0].Int
		r.pass(100)
		var items []string
		for _, item := range r.do("RESERVE q next PX 100 COUNT 9 %s", options).Elems {
			items = append(items, item.Elems[1].Str)
		}
		dead := r.column("item", "DEADSCAN q", "")
		expect(t, options, fmt.Sprint(strings.Join(items, " "), ", dead ", dead), want)
		expect(t, "its worker", r.column("worker", "DEADSCAN q", ""), "[crashed]")
		expect(t, "its ticket", r.column("ticket", "DEADSCAN q", ""), fmt.Sprint([]int64{ticket}))
		expect(t, "failures", len(r.column("item", "FAILEDSCAN q", "")), "1")
	}
}

func TestCrashIsReportedOnceWhileItsItemIsADeadLetter(t *testing.T) {
	const reserve = "RESERVE q w PX 100 MAXTRIES 1 SUSPECTS"
	for between, want := range map[string]string{
		"LLEN q":                     "a/2 b/2 a/0",
		"QUEUEDISCARD q DEAD ITEM a": "b/2 a/0",
		"QUEUERETRY q DEAD COUNT 2":  "a/0 b/0 a/0",
		"SET {q}:dead text":          "a/0",
	} {
		r := newRig(t)
		r.do("LPUSH q a b")
		r.do(reserve)
		r.pass(50)
		r.do(reserve)
		r.pass(50)
		r.pass(50)
		expect(t, "at once", r.column("item", "DEADSCAN q", ""), "[b a]")
		r.do("%s", between)
		r.do("LPUSH q a")
		var got []string
		for item := r.do(reserve).Elems; len(item) > 0; item = r.do(reserve).Elems {
			got = append(got, fmt.Sprint(item[1].Str, "/", item[3].Int))
		}
		expect(t, between, strings.Join(got, " "), want)
	}
}

func TestSuspectsThatShareACrashReturnApart(t *testing.T) {
	for options, wantLongest := range map[string][]int64{
		"CONCURRENT SUSPECTS":            {0, 0, 0, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1024},
		"CONCURRENT SUSPECTS MAXTRIES 1": {0, 0, 2, 4, 8},
		"CONCURRENT":                     {0, 0, 0, 0, 0},
	} {
		const items = 20
		r := newRig(t)
		for i := range items {
			r.do("LPUSH q %d", i)
		}
		for crash, longest := range wantLongest {
			for range items {
				r.do("RESERVE q w PX 100 %s", options)
			}
			r.pass(100)
			r.pass(longest * 1000 / 2)
			if early := r.do("LLEN q").Int; longest > 0 && (early == 0 || early == items) {
				t.Errorf("%s, crash %d: %d items are back after half the time", options, crash+1, early)
			}
			r.pass(longest * 1000 / 2)
			expect(t, fmt.Sprint(options, ", crash ", crash+1), r.do("LLEN q").Int, fmt.Sprint(items))
		}
	}
}

// The registration and the reservation are due in the same entry, and either may be looked up first.
func TestACrashCountsAlsoWhenItsRegistrationIsDue(t *testing.T) {
	for _, first := range []string{"DEL nothing", "LLEN q", "QUEUEINFO q", "QUEUEPUSH other a", "QUEUESCAN 0 FULL"} {
		for _, px := range []int{1, 30 * minute} {
			r := newRig(t)
			r.do("LPUSH q bad")
			r.do("RESERVE q w PX %d MAXTRIES 1 SUSPECTS", px)
			r.now += day
			r.do("%s", first)
			r.pass(1)
			expect(t, first, r.column("failed", "QUEUESCAN", "MATCH q FULL"), "[1]")
			expect(t, first, len(r.do("RESERVE q w PX 1 MAXTRIES 1 SUSPECTS").Elems), "4")
		}
	}
}

// A handler that fails or postpones has run without a crash. An item that is handed back may not have run.
func TestWhatEndsASeriesOfCrashes(t *testing.T) {
	const reserve = "RESERVE q w PX 100 MAXTRIES 100 CONCURRENT SUSPECTS"
	for option, want := range map[string]string{"DELAY 1": "5 0", "POSTPONE 1": "4 0", "UNTRIED": "4 1"} {
		r := newRig(t)
		r.do("LPUSH q job")
		for range 3 {
			r.do(reserve)
			r.pass(100)
		}
		r.do("NACK q %d %s", r.do(reserve).Elems[0].Int, option)
		r.pass(1)
		item := r.do(reserve).Elems
		expect(t, option+": try and suspicion", fmt.Sprint(item[2].Int, item[3].Int), want)
	}
}

// Its workers may always have another handler that hangs.
func TestASuspectThatNeverRunsAloneIsGivenUpAfterTheLongestDelay(t *testing.T) {
	const never = 40
	for options, want := range map[string]int{"MAXTRIES 3 SUSPECTS": 13, "MAXTRIES 20 SUSPECTS": 20, "SUSPECTS": never, "MAXTRIES 3": never} {
		r, crashes := newRig(t), 0
		r.do("LPUSH q bad")
		for ; crashes < never && r.do("LLEN {q}:dead").Int == 0; crashes++ {
			r.do("RESERVE q w PX 100 CONCURRENT %s", options)
			r.pass(100)
			r.pass(20 * minute)
		}
		expect(t, options, crashes, fmt.Sprint(want))
	}
}

// A poison job behind a rate limit. Its crashes use its tries, and then no postponement clears it.
func TestAJobThatPostponesBetweenCrashesIsGivenUp(t *testing.T) {
	for _, maxTries := range []int{1, 2, 3, 4, 30} {
		for _, postponements := range []int{1, 5} {
			for _, canRunAlone := range []bool{true, false} {
				r := newRig(t)
				r.do("LPUSH q job")
				reserve, crashes := fmt.Sprintf("RESERVE q w PX 100 MAXTRIES %d CONCURRENT SUSPECTS", maxTries), 0
				for ; r.do("LLEN {q}:dead").Int == 0 && crashes < 100; crashes++ {
					for range postponements {
						r.do("NACK q %d POSTPONE 1", r.do("%s", reserve).Elems[0].Int)
						r.pass(1)
					}
					if item := r.do("%s", reserve).Elems; canRunAlone && item[3].Int == 1 {
						r.do("EXTEND q %d ALONE 100", item[0].Int)
					}
					r.pass(100)
					r.pass(30 * minute)
				}
				want := max(maxTries+1, 3)
				if !canRunAlone {
					want += 10
				}
				expect(t, fmt.Sprint("crashes with ", maxTries, " tries, alone: ", canRunAlone), crashes, fmt.Sprint(want))
			}
		}
	}
}

// Each result is the try of a delivery, with "d" if its crash has delayed the item.
func TestWithCrashesOnlyTheTwelfthInARowCounts(t *testing.T) {
	for _, c := range []struct{ options, between, want string }{
		{"MAXTRIES 1", "", "1 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1 reported"},
		{"MAXTRIES 9", "POSTPONE 1", "1 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1 reported"},
		{"MAXTRIES 9", "UNTRIED", "1 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1 reported"},
		{"MAXTRIES 3", "ERROR boom", "2 3"},
		{"", "", "1 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d 1d"},
	} {
		r := newRig(t)
		r.do("QUEUEPUSH q bad")
		var got []string
		for len(got) < 14 {
			item := r.do("RESERVE q w PX 100 CRASHES %s", c.options).Elems
			if len(item) > 0 && item[3].Int == 2 {
				got = append(got, "reported")
				continue
			}
			if len(item) > 0 && c.between != "" {
				r.do("NACK q %d %s", item[0].Int, c.between)
				r.pass(1)
				item = r.do("RESERVE q w PX 100 CRASHES %s", c.options).Elems
			}
			if len(item) == 0 {
				break
			}
			r.pass(100)
			got = append(got, fmt.Sprint(item[2].Int)+strings.Repeat("d", len(r.column("ticket", "RESERVEDSCAN q", ""))))
			r.Log = r.Restored()
			r.pass(20 * minute)
		}
		expect(t, fmt.Sprint(c), strings.Join(got, " "), c.want)
	}
}
