package wait

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestAll(t *testing.T) {
	for _, c := range []struct {
		items           []time.Duration // how long each takes; a negative one then fails
		failed, elapsed time.Duration
	}{
		{nil, 0, 0},
		{[]time.Duration{1, 3, 2}, 0, 3},
		{[]time.Duration{-1, 9}, -1, 1},
		{[]time.Duration{3, -1, -9}, -1, 3},
		{[]time.Duration{-3, -1}, -3, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			failed, err := All(c.items, func(d time.Duration) error {
				Sleep(t.Context(), d.Abs())
				if d < 0 {
					return io.EOF
				}
				return nil
			})
			if failed != c.failed || (err != nil) != (c.failed != 0) || time.Since(began) != c.elapsed {
				t.Errorf("%v: got %v, %v after %v, want %v after %v", c.items, failed, err, time.Since(began), c.failed, c.elapsed)
			}
		})
	}
}
