// Package renewal has what the layers of a node share to keep locks and leases through a slow command.
//
// While a group applies one, the lease clocks of all groups stop (Stall). Clients would still give up
// by their own clocks, so a renewal may ask to be confirmed once it is committed (Early).
package renewal

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	// Command is the log command around an early renewal. Holds do not refuse it.
	Command = "coordd.renew"
	// Committed is the reply to an early renewal that has not been applied yet.
	Committed = "COMMITTED"
	// PauseCommand stops a group's lease clock for some milliseconds.
	PauseCommand = "coordd.txn-pause"
)

// ErrCommitted ends an early proposal that is committed, but waits for a slow command.
var ErrCommitted = errors.New("the renewal is committed, but has not been applied yet")

type earlyKey struct{}

// Early sets whether a proposal in the lane for renewals may end with ErrCommitted.
func Early(ctx context.Context, early bool) context.Context {
	return context.WithValue(ctx, earlyKey{}, early)
}

// IsEarly returns what Early has set.
func IsEarly(ctx context.Context) bool { return ctx.Value(earlyKey{}) == true }

// slow is the time after which a command stops the lease clocks.
const slow = 250 * time.Millisecond

// Stall times one command after another.
type Stall struct {
	timer   *time.Timer
	running atomic.Bool
}

// Timed is a state machine whose entries are timed.
type Timed interface{ Stall() *Stall }

// NewStall returns a Stall that calls pause with a PauseCommand for all groups, repeatedly, while a command is slow.
func NewStall(pause func(args []string)) *Stall {
	s := &Stall{}
	s.timer = time.AfterFunc(time.Hour, func() {
		if s.running.Load() {
			s.timer.Reset(slow)
			pause([]string{PauseCommand, strconv.FormatInt(2*slow.Milliseconds(), 10)})
		}
	})
	s.timer.Stop()
	return s
}

// Begin precedes a command.
func (s *Stall) Begin() {
	s.running.Store(true)
	s.timer.Reset(slow)
}

// End follows it.
func (s *Stall) End() {
	s.running.Store(false)
	s.timer.Stop()
}
