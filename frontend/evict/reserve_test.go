package evict

import "testing"

func TestExceedsReserve(t *testing.T) {
	for name, c := range map[string]struct {
		coordination, used, limit int64 // MB
		full, evicting, want      bool
	}{
		"no limit":                {90, 90, 0, false, true, false},
		"below maxmemory":         {70, 75, 80, false, false, false},
		"full, within the eighth": {10, 90, 80, true, false, false},
		"full, beyond the eighth": {11, 90, 80, true, false, true},
		"nothing to evict":        {11, 90, 80, true, true, true},
		"tiny limit":              {1, 9, 1, true, false, false},
		"half of a cache":         {40, 80, 80, false, true, false},
		"most of a cache":         {41, 71, 80, false, true, true},
		"cache with space":        {60, 70, 80, false, true, false},
	} {
		if got := exceedsReserve(c.coordination<<20, c.used<<20, c.limit<<20, c.full, c.evicting); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
