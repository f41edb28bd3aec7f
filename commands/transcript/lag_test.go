package transcript

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLagBoundsTheTolerance(t *testing.T) {
	idle, ttl, count := Step{Within: 100}, Step{Args: []string{"ttl", "k"}}, Step{Args: []string{"LLEN", "k"}}
	for _, c := range []struct {
		name           string
		step           Step
		got, want, lag int
		accepted       bool
	}{
		{"idle time within the lag", idle, 1329, 1200, 29, true},
		{"idle time beyond the lag", idle, 1329, 1200, 28, false},
		{"unmarked number", count, 1, 2, 5000, false},
		{"TTL within the lag", ttl, 99, 100, 500, true},
		{"TTL beyond the lag", ttl, 99, 100, 499, false},
		{"TTL grew", ttl, 101, 100, 5000, false},
		{"TTL was removed", ttl, -1, 1, 5000, false},
		{"key expired", ttl, -2, 1, 5000, true},
		{"key expired early", ttl, -2, 100, 5000, false},
		{"key expired without lag", ttl, -2, 0, 10, false},
		{"persistent key vanished", ttl, -2, -1, 5000, false},
	} {
		reply := func(n int) []string { return []string{fmt.Sprint("(integer) ", n)} }
		if c.step.explainedByLag(reply(c.got), reply(c.want), time.Duration(c.lag)*time.Millisecond) != c.accepted {
			t.Errorf("%s: accepted is %v", c.name, !c.accepted)
		}
	}
}

func TestReplaysStretchOnlyMarkedDurations(t *testing.T) {
	f, err := Parse(writeFile(t, "> PSETEX k {50ms} 50\nOK\n@ +{60ms}\n@ +60ms\n"))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	record := func() { got = append(got, fmt.Sprint(f.Steps[0].Args[2:], f.Steps[1].Advance, f.Steps[2].Advance)) }
	synctest.Test(t, func(*testing.T) {
		f.inTime(true, func(func(string)) {
			record()
			f.timing.late = len(got) < 3
		})
	})
	record()
	if want := []string{"[50 50] 60 60", "[300 50] 310 60", "[1050 50] 1060 60", "[50 50] 60 60"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
