package memory

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"testing"
	"time"
)

// fakeHeap is a heap of which a test says what is in it.
type fakeHeap struct {
	heap
	inUse       uint64 // what the next collection finds
	collections int
	time        time.Time
	bounds      []int64 // what the runtime was told to stay below
}

func fakeLimiter() (*Limiter, *fakeHeap) {
	l, h := NewLimiter(slog.New(slog.DiscardHandler), nil, nil), &fakeHeap{time: time.UnixMilli(1)}
	l.read = func() heap { return h.heap }
	l.collect = func() {
		h.collections++
		h.live, h.all = h.inUse, h.inUse
		h.time = h.time.Add(500 * time.Millisecond)
	}
	l.now = func() time.Time { return h.time }
	l.setGCLimit = func(bytes int64) { h.bounds = append(h.bounds, bytes) }
	return l, h
}

func requireFull(t *testing.T, l *Limiter, want bool, when string) {
	t.Helper()
	if l.Full() != want {
		t.Fatalf("%s: full is %v", when, l.Full())
	}
}

// Without a limit nothing is ever short, nor looked at.
func TestLimiterWithoutLimit(t *testing.T) {
	l, h := fakeLimiter()
	h.heap = heap{live: 1 << 40, all: 1 << 40}
	if l.check() {
		t.Error("it wants to look again without a limit")
	}
	requireFull(t, l, false, "without a limit")
}

// What nobody uses any more does not count, and a collection finds that out,
// but not one after another.
func TestLimiterCountsWhatIsInUse(t *testing.T) {
	l, h := fakeLimiter()
	l.SetLimit(100)
	h.heap, h.inUse = heap{live: 40, all: 120}, 60
	l.check()
	requireFull(t, l, false, "most of it is garbage")
	if h.collections != 1 {
		t.Fatalf("%d collections", h.collections)
	}
	h.all = 120 // again, at once
	l.check()
	if h.collections != 1 {
		t.Fatal("it collects all the time")
	}
	h.time, h.inUse = h.time.Add(9*500*time.Millisecond), 110
	l.check()
	if h.collections != 2 {
		t.Fatal("it does not collect when the time has come")
	}
	requireFull(t, l, true, "all of it is in use")
}

// When data is deleted the room is there again as soon as it is collected.
func TestLimiterRecovers(t *testing.T) {
	l, h := fakeLimiter()
	h.heap = heap{live: 110, all: 115}
	l.SetLimit(100)
	requireFull(t, l, true, "at once, when a limit is set below what is in use")
	h.inUse = 110
	l.check()
	requireFull(t, l, true, "still")
	h.inUse, h.time = 50, h.time.Add(time.Minute)
	l.check()
	requireFull(t, l, false, "after much was deleted")
	h.heap = heap{live: 110, all: 110} // found by a collection of the runtime's own
	l.check()
	requireFull(t, l, true, "after much was written")
	l.SetLimit(200)
	requireFull(t, l, false, "with a larger limit")
	l.SetLimit(1)
	requireFull(t, l, true, "with a small one")
	l.SetLimit(0)
	requireFull(t, l, false, "without a limit")
}

// The runtime is told to stay near the limit, but never below what is in use, and
// not at every look.
func TestLimiterSetsGCLimit(t *testing.T) {
	l, h := fakeLimiter()
	h.heap = heap{live: 100, all: 150, overhead: 20}
	l.check()
	l.SetLimit(1000)
	h.live = 900
	l.check()
	h.live, h.all, h.inUse = 2000, 2000, 2000
	l.check()
	h.live, h.overhead = 2020, 30
	l.check()
	l.SetLimit(0)
	if want := []int64{1270, 2520, math.MaxInt64}; !slices.Equal(h.bounds, want) {
		t.Errorf("it was told %d, want %d", h.bounds, want)
	}
}

func TestEmbeddedLimiterIgnoresTheHeap(t *testing.T) {
	l := NewLimiter(slog.New(slog.DiscardHandler), nil, nil)
	for _, limit := range []uint64{1, EmptyNode, 1} {
		l.SetLimit(limit)
		l.check()
		requireFull(t, l, limit < EmptyNode, fmt.Sprint("limit ", limit))
	}
}
