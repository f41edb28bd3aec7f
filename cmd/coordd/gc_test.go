package main

import "testing"

// Memory is given back once after work, when there is none any more and enough
// garbage, and never while a node is at work.
func TestIdleGC(t *testing.T) {
	var commands uint64
	released := 0
	g := newIdleGC(func() uint64 { return commands })
	g.reclaimable = func() uint64 { return 1 << 30 }
	g.release = func() { released++ }
	for _, step := range []struct {
		what     string
		commands uint64
		released int
	}{
		{"nothing was ever done", 0, 0},
		{"the node works", 100_000, 0},
		{"it still works", 100_000, 0},
		{"it rests", 0, 1},
		{"it was released already", 0, 1},
		{"a few commands are no work", busyThreshold, 1},
		{"it works again", busyThreshold + 1, 1},
		{"it rests again", 0, 2},
	} {
		commands += step.commands
		g.check()
		if released != step.released {
			t.Fatalf("%s: released %d times, want %d", step.what, released, step.released)
		}
	}
	g.reclaimable = func() uint64 { return minReclaimable }
	commands += 100_000
	g.check()
	g.check()
	if released != 2 {
		t.Error("a little garbage was worth a collection")
	}
}

func TestGarbageIsAQuarterOfALargeHeap(t *testing.T) {
	for live, want := range map[uint64]int{0: 100, 50 << 20: 100, 100 << 20: 65, 400 << 20: 35, 4 << 30: 25} {
		if got := gcPercent(live); got != want {
			t.Errorf("GOGC is %d for %d MB, want %d", got, live>>20, want)
		}
	}
}
