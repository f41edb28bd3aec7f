package main

import "testing"

func TestGarbageIsAQuarterOfALargeHeap(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 8 << 20: 200, 16 << 20: 100, 50 << 20: 100, 100 << 20: 65, 400 << 20: 35, 4 << 30: 25} {
		if got := gcPercent(live); got != want {
			t.Errorf("GOGC is %d for %d MB, want %d", got, live>>20, want)
		}
	}
}
