package main

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A closed loop would record one slow request here, and a p99 of zero.
func TestOpenLoopCountsRequestsBehindAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took, err := openLoop(make([]client, 1), time.Now(), time.Millisecond, func(i int) bool { return i < 1000 }, func(_ client, i int) error {
			if i == 0 {
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})
		if err != nil || len(took) != 1000 || took.percentile(99) != 90*time.Millisecond {
			t.Errorf("%d requests, %v, error %v", len(took), took, err)
		}
	})
}

func TestOpenLoopStopsAtAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := errors.New("refused")
		_, err := openLoop(make([]client, 1), time.Now(), time.Millisecond, func(int) bool { return true }, func(client, int) error { return want })
		if err != want {
			t.Errorf("got %v, want %v", err, want)
		}
	})
}
