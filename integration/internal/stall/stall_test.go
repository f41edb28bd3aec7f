package stall

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDetector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Detector
		began, stop := time.Now(), make(chan struct{})
		go d.Run(stop, time.Second, func() {
			if time.Since(began) == 3*time.Second {
				time.Sleep(5 * time.Second)
			}
		})
		for _, want := range []struct {
			at, elapsed, longest time.Duration // in seconds
			long                 bool
		}{
			{2, 2, 0, false},
			{4, 2, 1, false}, // before the late tick
			{7, 2, 4, true},
			{9, 4, 5, true}, // after it
			{10, 5, 0, true},
		} {
			time.Sleep(want.at*time.Second - time.Since(began))
			synctest.Wait()
			got := want
			got.elapsed = d.Elapsed() / time.Second
			got.longest = d.TakeLongest() / time.Second
			got.long = d.LongSince(began)
			if got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
		if total, count := d.LongTotal(); total != 5*time.Second || count != 1 {
			t.Errorf("%d long stalls of %v, want one of 5 s", count, total)
		}

		close(stop)
		stopped := time.Now()
		time.Sleep(time.Minute)
		if d.LongSince(stopped) || d.Longest() != 0 {
			t.Error("a stopped detector reports a stall")
		}
	})
}
