package storage

import "testing"

func TestRetentionLimit(t *testing.T) {
	for name, c := range map[string]struct {
		transfers []uint64
		unlimited bool
		want      uint64
	}{
		"the newest snapshot's own entry":  {nil, false, 899},
		"each transfer has its own limit":  {[]uint64{100, 800}, false, 799},
		"no limit while the disk has room": {[]uint64{100, 800}, true, 99},
	} {
		var r retention
		r.unlimited.Store(c.unlimited)
		r.snapshotWritten(900)
		for _, index := range c.transfers {
			r.pin(NewID(), index, 1)
		}
		if got := r.limit(900, 1000, 500); got != c.want {
			t.Errorf("%s: compacts through %d, want %d", name, got, c.want)
		}
	}
}
