package batching

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A round waits for closed-loop clients, but only for as long as the last round took.
func TestRoundsDoNotWaitForSlowClients(t *testing.T) {
	const round = 100 * time.Microsecond
	synctest.Test(t, func(t *testing.T) {
		var sizes []int
		r := NewRounds(nil, func(waiting []int) {
			sizes = append(sizes, len(waiting))
			time.Sleep(round)
		})
		r.Add(0, 10)
		time.Sleep(round + round/2)
		r.Add(1, 1)
		time.Sleep(round)
		r.Add(2, 1)
		synctest.Wait()
		if !slices.Equal(sizes, []int{1, 2}) {
			t.Errorf("rounds of %v requests, want [1 2]", sizes)
		}
		time.Sleep(time.Second)
	})
}

// What comes while a round is under way shares the next, and who comes after all rounds
// have ended begins another.
func TestRoundsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var served [][]int
		r := NewRounds(nil, func(waiting []int) {
			served = append(served, waiting)
			time.Sleep(time.Millisecond)
		})
		r.Add(1, 0)
		synctest.Wait()
		r.Add(2, 0)
		r.Add(3, 0)
		time.Sleep(time.Second)
		r.Add(4, 0)
		time.Sleep(time.Second)
		synctest.Wait()
		want := [][]int{{1}, {2, 3}, {4}}
		if !slices.EqualFunc(served, want, slices.Equal) {
			t.Errorf("rounds served %v, want %v", served, want)
		}
	})
}
