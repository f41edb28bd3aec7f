package main

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// A closed loop would record only one slow request here.
func TestOpenLoopCountsTheWaitBehindAStall(t *testing.T) {
	const stall, duration = 100 * time.Millisecond, 20 * time.Millisecond
	first := true
	got, err := openLoop([]setter{func(int) error {
		if first {
			first = false
			time.Sleep(stall)
		}
		return nil
	}}, duration, 1000)
	if err != nil || len(got.Took) < 10 || slices.Min(got.Took) < stall-duration {
		t.Errorf("latencies %v, error %v", got.Took, err)
	}
}

func TestLoopsReportErrors(t *testing.T) {
	want := errors.New("refused")
	setters := []setter{func(int) error { return want }}
	if _, err := closedLoop(setters, time.Hour); err != want {
		t.Errorf("closed loop: error %v", err)
	}
	if _, err := openLoop(setters, 10*time.Millisecond, 1000); err != want {
		t.Errorf("open loop: error %v", err)
	}
}
