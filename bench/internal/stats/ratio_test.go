package stats

import (
	"math"
	"testing"
)

func TestStudentT(t *testing.T) {
	for degrees, want := range map[int]float64{1: 12.706, 3: 3.182, 4: 2.776, 9: 2.262, 30: 2.042, 120: 1.980} {
		if got := studentT(degrees); math.Abs(got-want) > 0.001 {
			t.Errorf("%d degrees of freedom: %.4f, want %.3f", degrees, got, want)
		}
	}
}

func TestRatio(t *testing.T) {
	for _, c := range []struct {
		series, base Series
		want         string
	}{
		{nil, nil, "-, n=0"},
		{Series{1}, Series{2}, "0.50 †, n=1"},
		{Series{50, 5, 500}, Series{100, 10, 1000}, "0.50 (0.50 to 0.50), n=3"}, // the machine's speed cancels out
		{Series{1, 2, 4, 2, 2}, Series{2, 2, 2, 2, 2}, "1.00 (0.54 to 1.84) †, n=5"},
	} {
		if got := c.series.Over(c.base).String(); got != c.want {
			t.Errorf("%v over %v is %q, want %q", c.series, c.base, got, c.want)
		}
	}
}
