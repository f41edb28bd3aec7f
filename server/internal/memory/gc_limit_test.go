package memory

import (
	"math"
	"slices"
	"testing"
)

const mb = 1 << 20

func TestGCLimitFollowsMaxMemoryAndTheLiveHeap(t *testing.T) {
	var limits []int64
	l := NewGCLimit(func(bytes int64) { limits = append(limits, bytes) })
	for _, step := range []struct{ maxMemory, live, overhead int64 }{
		{0, 100, 20},
		{1000, 100, 20},
		{1000, 900, 20},
		{1000, 2000, 20},
		{1000, 2020, 30}, // too small a change
		{0, 2020, 30},
	} {
		l.read = func() heap { return heap{live: step.live * mb, overhead: step.overhead * mb} }
		l.Configure(step.maxMemory * mb)
		if limited := l.update(); limited != (step.maxMemory > 0) {
			t.Errorf("%+v: limited is %v", step, limited)
		}
	}
	if want := []int64{1286 * mb, 2536 * mb, math.MaxInt64}; !slices.Equal(limits, want) {
		t.Errorf("the limits were %d, want %d", limits, want)
	}
}

// Without that space, the runtime collects continuously.
func TestGCLimitLeavesSpaceForGarbageInAFragmentedHeap(t *testing.T) {
	var limit int64
	l := NewGCLimit(func(bytes int64) { limit = bytes })
	l.Configure(100 * mb)
	for unused := int64(0); unused < 1000*mb; unused += 10 * mb {
		l.read = func() heap { return heap{live: 40 * mb, unused: unused} }
		l.update()
		if limit < 40*mb+unused+leastGarbage {
			t.Fatalf("a limit of %d MB with gaps of %d MB", limit/mb, unused/mb)
		}
	}
}
