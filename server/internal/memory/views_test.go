package memory

import "testing"

func TestWhatASnapshotKeepsDoesNotCount(t *testing.T) {
	const mb = 1 << 20
	l, h := fakeLimiter()
	var data int64
	var frozen bool
	views := &FrozenViews{Exist: func() bool { return frozen }, DataSize: func() int64 { return data }}
	l.AllowFor(views)
	l.SetLimit(100 * mb)
	for _, step := range []struct {
		what       string
		frozen     bool
		data, heap int64
		full       bool
	}{
		{"before the snapshot", false, 80, 90, false},
		{"values are replaced", true, 80, 160, false},
		{"the data grows", true, 95, 175, true},
		{"some is deleted", true, 70, 175, false},
		{"one view keeps all of the data", true, 85, 195, false},
		{"several views keep more than the limit", true, 70, 205, true},
		{"all but one end", true, 70, 150, false},
		{"after the snapshot", false, 70, 80, false},
		{"something else fills the heap", false, 70, 110, true},
		{"it stays full in the next snapshot", true, 70, 120, true},
	} {
		frozen, data, h.inUse = step.frozen, step.data*mb, uint64(step.heap*mb)
		l.collect()
		views.sample(l.live)
		h.time = h.time.Add(10 * minGCInterval)
		l.check()
		requireFull(t, l, step.full, step.what)
		if step.full != (l.Used() > 100*mb) {
			t.Errorf("%s: %d bytes count as used", step.what, l.Used())
		}
	}
}
