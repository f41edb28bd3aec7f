//go:build linux

package faultfs

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Patterns for the parts of a data folder of coordd.
const (
	Everything = ""
	Logs       = "log/"       // the logs of all groups
	Snapshots  = "snapshots/" // the snapshots of all groups
	Votes      = "stable/"    // terms and votes
)

// Fault is something that is wrong with a disk until it is healed. It may be
// used from several goroutines.
type Fault struct {
	kind    faultKind
	pattern string
	spared  int64         // how often it lets pass before it strikes
	most    int64         // how often it strikes; 0: without end
	delay   time.Duration // of an fsync
	thin    bool          // full: also for what has its room
	all     *faults
	passed  atomic.Int64 // of those spared
	hits    atomic.Int64
	waiting atomic.Int64
	healed  chan struct{}
	once    sync.Once
}

type faultKind int

const (
	full faultKind = iota
	syncError
	syncHang
	syncDelay
)

// Hits is how often the fault has struck.
func (f *Fault) Hits() int { return int(f.hits.Load()) }

// Waiting is how many calls of fsync hang in the fault now.
func (f *Fault) Waiting() int { return int(f.waiting.Load()) }

// Heal ends the fault, and lets go what hangs in it. It may be called again.
func (f *Fault) Heal() {
	f.once.Do(func() {
		f.all.drop(f)
		close(f.healed)
	})
}

// strike counts one more hit, if there may be one.
func (f *Fault) strike() bool {
	if f.passed.Load() < f.spared && f.passed.Add(1) <= f.spared {
		return false
	}
	n := f.hits.Add(1)
	if f.most > 0 && n > f.most {
		f.hits.Add(-1)
		return false
	}
	return true
}

// faults are those in force on one disk.
type faults struct {
	mu  sync.Mutex // guards all below
	all []*Fault
}

func (s *faults) add(f *Fault) *Fault {
	if _, err := path.Match(f.pattern, ""); err != nil {
		panic(fmt.Sprintf("pattern %q: %v", f.pattern, err)) // a mistake in the test
	}
	f.all, f.healed = s, make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, f)
	return f
}

func (s *faults) drop(f *Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(o *Fault) bool { return o == f })
}

// healAll ends all faults.
func (s *faults) healAll() {
	s.mu.Lock()
	all := slices.Clone(s.all)
	s.mu.Unlock()
	for _, f := range all {
		f.Heal()
	}
}

// on finds a fault of a kind that a path is under; nil: none.
func (s *faults) on(kind faultKind, name string) *Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.all {
		if f.kind == kind && matches(f.pattern, name) {
			return f
		}
	}
	return nil
}

// full tells whether a path gets no room; has says that it needs no more than it has.
func (s *faults) full(name string, has bool) bool {
	f := s.on(full, name)
	return f != nil && (f.thin || !has) && f.strike()
}

func (s *faults) syncError(name string) bool {
	f := s.on(syncError, name)
	return f != nil && f.strike()
}

// wait holds an fsync up, as long as it hangs or is slow. It ends early with
// EINTR when whoever waits for it is killed.
func (s *faults) wait(ctx context.Context, thread uint32, name string) syscall.Errno {
	if f := s.on(syncDelay, name); f != nil && f.strike() {
		if errno := f.hold(ctx, thread, time.After(f.delay)); errno != 0 {
			return errno
		}
	}
	if f := s.on(syncHang, name); f != nil && f.strike() {
		return f.hold(ctx, thread, nil)
	}
	return 0
}

// lookAgain is how often a thread that got a signal is looked at: only a killed
// one lets go of a disk that does not answer.
const lookAgain = 50 * time.Millisecond

func (f *Fault) hold(ctx context.Context, thread uint32, over <-chan time.Time) syscall.Errno {
	f.waiting.Add(1)
	defer f.waiting.Add(-1)
	signalled, look := ctx.Done(), (<-chan time.Time)(nil)
	for {
		select {
		case <-f.healed:
			return 0
		case <-over:
			return 0
		case <-signalled:
			signalled = nil
		case <-look:
		}
		if dying(thread) {
			return syscall.EINTR
		}
		look = time.After(lookAgain)
	}
}

// dying tells whether a thread has been killed, even if it cannot end yet.
func dying(thread uint32) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", thread))
	if err != nil {
		return true
	}
	for _, line := range strings.Split(string(text), "\n") {
		name, mask, _ := strings.Cut(line, ":")
		if name != "SigPnd" && name != "ShdPnd" {
			continue
		}
		pending, err := strconv.ParseUint(strings.TrimSpace(mask), 16, 64)
		if err == nil && pending&(1<<(syscall.SIGKILL-1)) != 0 {
			return true
		}
	}
	return false
}

// matches tells whether a path is meant by a pattern: "x/" is each folder x and
// all below it, anything else is a pattern of path.Match for the last elements
// of the path, as many as it has itself; "" is everything.
func matches(pattern, name string) bool {
	elems := strings.Split(name, "/")
	if folder, is := strings.CutSuffix(pattern, "/"); is {
		return slices.Contains(elems, folder)
	}
	n := strings.Count(pattern, "/") + 1
	if pattern == "" || n > len(elems) {
		return pattern == ""
	}
	ok, err := path.Match(pattern, strings.Join(elems[len(elems)-n:], "/"))
	return ok && err == nil
}
