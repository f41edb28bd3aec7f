package memory

import "testing"

func TestReclaimer(t *testing.T) {
	type step struct {
		data, other int64 // MB in use
		collects    bool  // Go does, before each check
		checks      int
		releases    int
	}
	for name, steps := range map[string][]step{
		"constant data":           {{100, 5, true, 1, 0}, {100, 5, false, 50, 0}},
		"a flush":                 {{100, 5, true, 1, 0}, {0, 5, false, 1, 1}, {0, 5, false, 50, 0}},
		"data since the last GC":  {{0, 5, true, 1, 0}, {100, 5, false, 1, 0}, {0, 5, false, 50, 1}},
		"data between two checks": {{0, 100, true, 1, 0}, {0, 5, false, 50, 1}},
		"a small part":            {{1000, 5, true, 1, 0}, {800, 5, false, 50, 0}, {700, 5, false, 50, 1}},
		"a few MB":                {{5, 1, true, 1, 0}, {0, 1, false, 50, 0}},
		"a busy node":             {{100, 5, true, 1, 0}, {0, 100, true, 50, 0}},
		"a backup holds the data": {{100, 5, true, 1, 0}, {0, 105, false, 6, 3}, {0, 5, false, 50, 1}},
		"many connections": {
			{100, 60, true, 1, 0}, {100, 60, false, 50, maxReclaims}, {100, 60, false, 50, 0}, {0, 60, false, 50, 1},
		},
	} {
		var h heap
		var now step
		releases := 0
		collect := func() { h.live, h.cycles = (now.data+now.other)*mb, h.cycles+1 }
		r := NewReclaimer(ReclaimerConfig{
			Activity: func() uint64 { return 0 },
			DataSize: func() int64 { return now.data * mb },
			Release:  func() { releases++; collect() },
		})
		r.read = func() heap { return h }
		for _, now = range steps {
			releases = 0
			for range now.checks {
				if now.collects {
					collect()
				}
				for range checksPerAttempt {
					r.check()
				}
			}
			if releases != now.releases {
				t.Errorf("%s: %d releases at %+v", name, releases, now)
			}
		}
	}
}

func TestGarbageIsReclaimedOnceAfterWork(t *testing.T) {
	var commands uint64
	var h heap
	releases := 0
	r := NewReclaimer(ReclaimerConfig{Activity: func() uint64 { return commands }, Release: func() { releases++ }})
	r.read = func() heap { return h }
	much := heap{live: 1000 * mb, garbage: 10 * mb, free: 10 * mb}
	for _, step := range []struct {
		what     string
		commands uint64
		heap     heap
		releases int
	}{
		{"nothing was ever done", 0, much, 0},
		{"the node works", 100_000, much, 0},
		{"it still works", 100_000, much, 0},
		{"it rests", 0, much, 1},
		{"it was released already", 0, much, 1},
		{"a few commands are no work", busyThreshold, much, 1},
		{"it works again", busyThreshold + 1, much, 1},
		{"it rests again", 0, much, 2},
		{"it works on a small heap", 100_000, heap{}, 2},
		{"a little garbage", 0, heap{garbage: leastGarbageAfterWork}, 2},
		{"it works on a large heap", 100_000, heap{}, 2},
		{"a small part of it is garbage", 0, heap{live: 1000 * mb, garbage: 10 * mb}, 2},
	} {
		commands += step.commands
		h = step.heap
		r.check()
		if releases != step.releases {
			t.Fatalf("%s: %d releases, want %d", step.what, releases, step.releases)
		}
	}
}
