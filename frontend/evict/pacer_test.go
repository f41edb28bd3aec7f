package evict

import "testing"

func TestPacer(t *testing.T) {
	const mb = 1 << 20
	var allocated int64
	p := pacer{allocated: func() int64 { return allocated }}
	for _, step := range []struct {
		what                  string
		allocate, data, limit int64
		want                  bool
	}{
		{"far from the limit", 20, 10, 100, false},
		{"allocations add up", 25, 10, 100, true},
		{"they count from the last measurement", 25, 10, 100, false},
		{"near the limit", 0, 97, 100, true},
		{"without a limit", 1000, 10, 0, false},
	} {
		allocated += step.allocate * mb
		got := p.mayExceed(step.data*mb, step.limit*mb)
		if got != step.want {
			t.Errorf("%s: got %v", step.what, got)
		}
		if got {
			p.measuring()
		}
	}
}
