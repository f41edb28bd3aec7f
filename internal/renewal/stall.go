package renewal

import (
	"strconv"
	"sync"
	"time"
)

const (
	// slow is the time after which a command holds up expiry, and the interval of its notices.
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

// Postpone returns the notice as a log command, from feature version 6.
func (n Notice) Postpone() []string {
	grace := min(max(n.elapsed, 2*slow), maxGrace)
	return []string{PostponeCommand, strconv.FormatInt(n.began.UnixNano(), 10), strconv.FormatInt(grace.Milliseconds(), 10)}
}

// Pause returns the notice as a log command for feature versions 4 and 5.
func (Notice) Pause() []string {
	return []string{PauseCommand, strconv.FormatInt(2*slow.Milliseconds(), 10)}
}

// Stall times one command after another.
type Stall struct {
	timer *time.Timer

	mu    sync.Mutex // guards all below
	began time.Time  // of the running command, or zero
	last  series
}

// NewStall returns a Stall that calls notify repeatedly while a command is slow.
func NewStall(notify func(Notice)) *Stall {
	s := &Stall{}
	s.timer = time.AfterFunc(time.Hour, func() {
		if began, _ := s.state(); !began.IsZero() {
			s.timer.Reset(slow)
			notify(Notice{began, time.Since(began)})
		}
	})
	s.timer.Stop()
	return s
}

// Begin precedes a command.
func (s *Stall) Begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Now()
	s.timer.Reset(slow)
}

// End follows it.
func (s *Stall) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = time.Time{}
	s.timer.Stop()
}

// EndEntry is End for a log entry with cmds. It remembers a long one for the machine's Gate.
func (s *Stall) EndEntry(m Timed, cmds [][]byte) {
	s.mu.Lock()
	if time.Since(s.began) >= long {
		s.last = s.last.with(s.began, m.Heaviest(cmds))
	}
	s.mu.Unlock()
	s.End()
}

func (s *Stall) state() (began time.Time, last series) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.began, s.last
}
