package submit

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const commitTime = 10 * time.Millisecond

// slowLog applies each command commitTime after it was submitted.
type slowLog struct {
	mu      sync.Mutex
	names   []string
	applied []time.Time
}

func (l *slowLog) Submit(_ context.Context, cmds [][]byte, _ Options) Future {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := time.Now().Add(commitTime)
	l.names, l.applied = append(l.names, string(cmds[0])), append(l.applied, at)
	return Func(func() ([][]byte, error) {
		time.Sleep(time.Until(at))
		return cmds, nil
	})
}

// state returns the commands that have been applied.
func (l *slowLog) state() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, at := range l.applied {
		if !at.After(time.Now()) {
			names = append(names, l.names[i])
		}
	}
	return names
}

// A step is a write, or a held command that takes some time to find out whether it is needed.
type step struct {
	write, needed bool
	check         time.Duration
}

// run submits the steps a gap apart. It returns the log, and the state on which each withdrawn step was decided.
func run(t *testing.T, steps []step, gap time.Duration) (logged []string, decided map[string][]string) {
	var clients sync.WaitGroup
	var mu sync.Mutex
	log, decided := new(slowLog), map[string][]string{}
	h := NewHolder(log)
	for i, s := range steps {
		name := string(rune('a' + i))
		clients.Go(func() {
			cmds := [][]byte{[]byte(name)}
			if s.write {
				_, _ = h.Submit(t.Context(), cmds, Options{}).Wait()
				return
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*commitTime)
			defer cancel()
			var seen []string
			held := h.Hold(t.Context(), cmds, Options{})
			withdrawn := held.Withdraw(ctx, func() bool {
				time.Sleep(s.check)
				seen = log.state()
				return !s.needed
			})
			if !withdrawn {
				_, _ = held.Wait()
				return
			}
			mu.Lock()
			defer mu.Unlock()
			decided[name] = seen
		})
		time.Sleep(gap)
	}
	clients.Wait()
	if !h.Hold(t.Context(), nil, Options{}).Withdraw(t.Context(), func() bool { return true }) {
		t.Errorf("%v, %v apart: nothing can be withdrawn afterwards", steps, gap)
	}
	return log.names, decided
}

func TestHeldCommandsKeepTheirPlace(t *testing.T) {
	kinds := []step{{write: true}}
	for _, check := range []time.Duration{commitTime / 7, 2 * commitTime, 9 * commitTime} {
		kinds = append(kinds, step{check: check}, step{check: check, needed: true})
	}
	n := len(kinds)
	synctest.Test(t, func(t *testing.T) {
		for i := range n * n * n * n {
			steps := []step{kinds[i%n], kinds[i/n%n], kinds[i/n/n%n], kinds[i/n/n/n]}
			for _, gap := range []time.Duration{commitTime / 9, commitTime * 2 / 3, commitTime * 3 / 2} {
				logged, decided := run(t, steps, gap)
				if !slices.IsSorted(logged) || len(logged)+len(decided) != len(steps) {
					t.Fatalf("%v, %v apart: logged %v, withdrawn %v", steps, gap, logged, decided)
				}
				for name, seen := range decided {
					earlier, _ := slices.BinarySearch(logged, name)
					if !slices.Equal(seen, logged[:earlier]) {
						t.Fatalf("%v, %v apart: %s saw %v of %v", steps, gap, name, seen, logged)
					}
				}
			}
		}
	})
}

// Otherwise overlapping polls would keep each other in the log for good after one write.
func TestCommandsThatWereHeldSendNoLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		steps := append([]step{{write: true}}, slices.Repeat([]step{{check: commitTime}}, 20)...)
		if logged, _ := run(t, steps, commitTime*3/10); strings.Join(logged, "") != "abcd" {
			t.Errorf("logged %v, want the write and the three that came during its commit", logged)
		}
	})
}
