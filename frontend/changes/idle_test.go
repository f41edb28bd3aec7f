package changes_test

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// runShrunk starts with a key that was written in group 1, which has since given all its slots
// to group 0. Only the watcher called behind has not seen that write.
func runShrunk(t *testing.T, test func(f *fixture, key string, behind *watcher, regrow func())) {
	run(t, 2, func(f *fixture) {
		key, slots := f.keyIn(1, "k"), f.Map().Ring.SlotsOf(2)
		behind := f.follow("PREFIX", "k")
		f.do("SET %s old", key)
		f.Move(slots, 0)
		test(f, key, behind, func() { f.Move(slots, 1) })
	})
}

func TestIdleGroupIsNotNeeded(t *testing.T) {
	runShrunk(t, func(f *fixture, key string, _ *watcher, regrow func()) {
		earlier := f.follow("PREFIX", "k")
		f.setDown(1, true)
		later, full := f.follow("PREFIX", "k"), f.watch("PREFIX", "k", "0")
		full.want("set " + key + " old, synced")
		check := func(value string) {
			f.do("SET %s %s", key, value)
			for _, w := range []*watcher{earlier, later, full} {
				w.want("set "+key+" "+value, "BLOCK", "1000")
			}
		}
		check("a")
		check("b")
		f.setDown(1, false)
		check("c")
		regrow()
		check("d")
	})
}

func TestHistoryInAnIdleGroupIsNotSkipped(t *testing.T) {
	runShrunk(t, func(f *fixture, key string, behind *watcher, _ func()) {
		f.setDown(1, true)
		f.do("SET %s new", key)
		behind.want("context deadline exceeded")
		f.setDown(1, false)
		behind.want("set " + key + " old, set " + key + " new")
	})
}

func TestCursorWithoutAPositionInAGroupThatGotSlots(t *testing.T) {
	for _, idleAgain := range []bool{false, true} {
		runShrunk(t, func(f *fixture, key string, _ *watcher, regrow func()) {
			f.setDown(1, true)
			w := f.follow("PREFIX", "k")
			f.setDown(1, false)
			regrow()
			if f.do("SET %s new", key); idleAgain {
				f.Move(f.Map().Ring.SlotsOf(2), 0)
			}
			w.want("COMPACTED")
		})
	}
}

func TestOnlyANewCursorWaitsForAnIdleGroupsElection(t *testing.T) {
	runShrunk(t, func(f *fixture, key string, _ *watcher, _ func()) {
		earlier := f.follow("PREFIX", "k")
		f.electing = true
		f.setDown(1, true)
		f.do("SET %s new", key)
		earlier.want("set " + key + " new")
		f.watch("PREFIX", "k", "$").want("down")
	})
}

// The group returns and gets slots at each step of the call that makes the cursor.
func TestNewCursorStartsAgainIfAnIdleGroupGetsSlots(t *testing.T) {
	const readTime = 10 * time.Millisecond
	for _, from := range []string{"$", "0"} {
		for after := readTime / 2; after < 10*readTime; after += readTime {
			runShrunk(t, func(f *fixture, key string, _ *watcher, regrow func()) {
				f.setDown(1, true)
				f.DelayReads(0, readTime)
				var returning sync.WaitGroup
				defer returning.Wait()
				returning.Go(func() {
					time.Sleep(after)
					f.setDown(1, false)
					regrow()
				})
				if _, failure := f.watch("PREFIX", "k", from).next(); failure != "" {
					t.Errorf("FROM %s, with slots after %v: %s", from, after, failure)
				}
			})
		}
	}
}

// Starting again would skip the events for which it has waited.
func TestBlockedNewCursorIsToldOfAGroupThatGotSlots(t *testing.T) {
	runShrunk(t, func(f *fixture, _ string, _ *watcher, regrow func()) {
		f.setDown(1, true)
		var blocked sync.WaitGroup
		defer blocked.Wait()
		blocked.Go(func() { f.watch("PREFIX", "k", "$").want("COMPACTED", "BLOCK", "5000") })
		time.Sleep(time.Second)
		f.setDown(1, false)
		regrow()
	})
}

// The call has begun with the group down, and meets a transaction in which the group has a part.
func TestNoHalfTransactionIfAnIdleGroupGetsSlots(t *testing.T) {
	const readTime, withoutReplicas = 100 * time.Millisecond, 1
	runShrunk(t, func(f *fixture, key string, _ *watcher, regrow func()) {
		transact := f.transactor(func() time.Duration { return 0 })
		f.setDown(1, true)
		w := f.follow("PREFIX", "k")
		f.DelayReads(0, readTime)
		var returning sync.WaitGroup
		defer returning.Wait()
		returning.Go(func() {
			time.Sleep(time.Millisecond)
			f.DelayReads(0, 0)
			f.setDown(1, false)
			regrow()
			transact([]string{"SET", key, "1"}, []string{"SET", f.keyIn(0, "k"), "1"})
		})
		if events, failure := w.nextAt(withoutReplicas); !strings.Contains(failure, "COMPACTED") {
			t.Errorf("got %v %s", events, failure)
		}
	})
}

func TestStartingAgainKeepsTheDeadline(t *testing.T) {
	const readTime, block = 10 * time.Millisecond, time.Second
	runShrunk(t, func(f *fixture, _ string, _ *watcher, regrow func()) {
		f.setDown(1, true)
		f.DelayReads(0, readTime)
		var returning sync.WaitGroup
		defer returning.Wait()
		returning.Go(func() {
			time.Sleep(readTime / 2)
			f.setDown(1, false)
			regrow()
			time.Sleep(block / 2)
			f.DelayReads(0, 0)
		})
		began := time.Now()
		f.watch("PREFIX", "k", "$").want("", "BLOCK", "1000")
		if took := time.Since(began); took != block {
			t.Errorf("it took %v", took)
		}
	})
}
