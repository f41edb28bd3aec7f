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
		r := NewReclaimer(func() int64 { return now.data * mb }, func() { releases++; collect() })
		r.read = func() heap { return h }
		for _, now = range steps {
			releases = 0
			for range now.checks {
				if now.collects {
					collect()
				}
				r.check()
			}
			if releases != now.releases {
				t.Errorf("%s: %d releases at %+v", name, releases, now)
			}
		}
	}
}
