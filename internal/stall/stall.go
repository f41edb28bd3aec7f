package stall

import (
	"strconv"
	"sync"
	"time"

	"coordd/internal/logcmd"
)

const (
	// slow is the time after which a command postpones expiry, and the interval of its notices.
	slow = 250 * time.Millisecond
	// maxGrace is the longest that expiry waits after a notice, for the renewals behind the command.
	maxGrace = time.Second
)

// A Notice says that a command is slow. All groups get it, since a renewal in any of them may be waiting
// behind that command on its connection.
type Notice struct {
	began   time.Time // identifies the command
	elapsed time.Duration
}

// Postpone returns the notice as a log command.
func (n Notice) Postpone() []string {
	grace := min(max(n.elapsed, 2*slow), maxGrace)
	return []string{logcmd.Postpone, strconv.FormatInt(n.began.UnixNano(), 10), strconv.FormatInt(grace.Milliseconds(), 10)}
}

// Timer times one command after another.
type Timer struct {
	timer *time.Timer

	mu    sync.Mutex // guards all below
	began time.Time  // of the running command, or zero
	last  series
}

// NewTimer returns a Timer that calls notify repeatedly while a command is slow.
func NewTimer(notify func(Notice)) *Timer {
	t := &Timer{}
	t.timer = time.AfterFunc(time.Hour, func() {
		if began, _ := t.state(); !began.IsZero() {
			t.timer.Reset(slow)
			notify(Notice{began, time.Since(began)})
		}
	})
	t.timer.Stop()
	return t
}

// Begin precedes a command.
func (t *Timer) Begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = time.Now()
	t.timer.Reset(slow)
}

// End follows it.
func (t *Timer) End() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.began = time.Time{}
	t.timer.Stop()
}

// EndEntry is End for a log entry with cmds. It remembers a long one for the machine's Gate.
func (t *Timer) EndEntry(m Timed, cmds [][]byte) {
	t.mu.Lock()
	if time.Since(t.began) >= long {
		t.last = t.last.with(t.began, m.Heaviest(cmds))
	}
	t.mu.Unlock()
	t.End()
}

// Slow returns how long the running command has taken if it is slow, and otherwise 0.
func (t *Timer) Slow() time.Duration {
	began, _ := t.state()
	if took := time.Since(began); !began.IsZero() && took >= slow {
		return took
	}
	return 0
}

func (t *Timer) state() (began time.Time, last series) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.began, t.last
}
