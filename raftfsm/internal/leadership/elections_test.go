package leadership

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestElectionBackoff(t *testing.T) {
	const timeout = 500 * time.Millisecond
	type step struct {
		after     time.Duration
		term      uint64
		hasLeader bool
		shift     int
	}
	failing := func(each time.Duration, rest ...step) []step {
		return append([]step{{0, 7, true, 0}, {each, 8, false, 0}, {each, 9, false, 1}, {each, 10, false, 2}, {each, 11, false, 3}}, rest...)
	}
	for name, steps := range map[string][]step{
		"is limited":                   failing(timeout, step{timeout, 12, false, 3}),
		"grows in slow elections":      failing(5 * time.Second),
		"ends with a leader":           failing(timeout, step{0, 11, true, 0}, step{0, 11, false, 0}, step{0, 12, false, 0}),
		"ends while no term begins":    failing(timeout, step{16 * time.Second, 11, false, 3}, step{time.Second, 11, false, 0}),
		"counts the term at a start":   {{0, 7, false, 0}, {timeout, 8, false, 1}},
		"ignores terms with a leader":  {{0, 7, true, 0}, {0, 8, true, 0}, {0, 9, true, 0}, {0, 10, true, 0}, {timeout, 11, false, 0}},
		"ignores successful elections": {{0, 7, true, 0}, {0, 8, false, 0}, {0, 8, true, 0}, {0, 9, false, 0}, {0, 9, true, 0}, {0, 10, false, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var b electionBackoff
				var last step
				for i, s := range steps {
					// A replica is polled throughout a term.
					for waited := timeout; waited < s.after; waited += timeout {
						time.Sleep(timeout) // simulated, until the next poll
						b.update(last.term, last.hasLeader, timeout)
					}
					time.Sleep(min(s.after, timeout)) // the rest of s.after
					if got := b.update(s.term, s.hasLeader, timeout); got != s.shift {
						t.Errorf("step %d: %d doublings, want %d", i, got, s.shift)
					}
					last = s
				}
			})
		})
	}
}
