package batching

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// timedRounds are Rounds that all take the same time. A request is the time at which it was made.
type timedRounds struct {
	*Rounds[time.Time]

	mu      sync.Mutex
	sizes   []int
	longest time.Duration // that a request has waited for its round to start
}

func newTimedRounds(takes time.Duration) *timedRounds {
	r := &timedRounds{}
	r.Rounds = NewRounds(func(waiting []time.Time, finished func()) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sizes = append(r.sizes, len(waiting))
		r.longest = max(r.longest, time.Since(waiting[0]))
		time.AfterFunc(takes, finished)
	})
	return r
}

// add makes n requests with a pause after each.
func (r *timedRounds) add(n, closedLoop int, pause time.Duration) {
	for range n {
		r.Add(time.Now(), closedLoop)
		time.Sleep(pause)
	}
}

// take lets all rounds end, and returns what was recorded since the last call.
func (r *timedRounds) take() (sizes []int, longest time.Duration) {
	time.Sleep(10 * time.Second)
	r.mu.Lock()
	defer r.mu.Unlock()
	sizes, longest = r.sizes, r.longest
	r.sizes, r.longest = nil, 0
	return sizes, longest
}

func TestNearRoundsRunOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTimedRounds(500 * time.Microsecond)
		r.add(farAfter, 0, time.Second)
		r.take()
		r.add(5, 0, 100*time.Microsecond)
		if sizes, _ := r.take(); !slices.Equal(sizes, []int{1, 4}) {
			t.Errorf("rounds of %v requests, want [1 4]", sizes)
		}
	})
}

func TestFarRoundsOverlap(t *testing.T) {
	for _, roundTrip := range []time.Duration{5 * time.Millisecond, 20 * time.Millisecond, 150 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			r := newTimedRounds(roundTrip)
			r.add(farAfter, 0, time.Second)
			r.take()
			r.add(1000, 1, roundTrip/100)
			if sizes, longest := r.take(); longest > roundTrip/3 || len(sizes) > 300 {
				t.Errorf("at %v, 1000 requests took %d rounds and waited up to %v", roundTrip, len(sizes), longest)
			}
		})
	}
}

// A group without a quorum must not hold up the others, nor cause a round for each request.
func TestStuckRoundsAreOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTimedRounds(time.Second)
		r.add(500, 0, time.Millisecond)
		if sizes, longest := r.take(); longest > 50*time.Millisecond || len(sizes) > 25 {
			t.Errorf("500 requests took %d rounds and waited up to %v", len(sizes), longest)
		}
	})
}

// A round waits for closed-loop clients, but only for twice as long as the last one took.
func TestRoundsDoNotWaitForSlowClients(t *testing.T) {
	const round = 100 * time.Microsecond
	synctest.Test(t, func(t *testing.T) {
		r := newTimedRounds(round)
		r.add(1, 10, round+round/2)
		r.add(2, 1, round)
		if sizes, longest := r.take(); !slices.Equal(sizes, []int{1, 2}) || longest != round+round/2 {
			t.Errorf("rounds of %v requests after up to %v, want [1 2]", sizes, longest)
		}
	})
}

func TestRoundsStopWaitingForClientsThatDoNotCome(t *testing.T) {
	const round = 100 * time.Microsecond
	synctest.Test(t, func(t *testing.T) {
		r, delayed := newTimedRounds(round), 0
		for range 100 {
			r.add(1, 2, round+round/10)
			r.add(1, 1, 0)
			if _, longest := r.take(); longest > 0 {
				delayed++
			}
		}
		if delayed == 0 || delayed > maxMisses {
			t.Errorf("%d of 100 rounds were delayed", delayed)
		}
	})
}
