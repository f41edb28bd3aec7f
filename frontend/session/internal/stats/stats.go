// Package stats measures commands for INFO, SLOWLOG and LATENCY, and counts those that resharding
// could break.
//
// Commands are timed in intervals: a run, or adjacent fast local commands. An interval's time is
// divided equally among its commands, so a pipeline of any length reads the clock twice and
// reports to the node's Observer once. Independent commands, such as PING, take none of a run's time.
package stats

import (
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
)

// Observer receives what the sessions of a node do. Its methods are called concurrently and must
// not block. They must clone the arguments that they keep.
type Observer interface {
	// Ran takes the commands of an interval and the time of each. If it reports that this is
	// slow, Slow is called for every one of them.
	Ran(done []commands.Tally, share time.Duration) (slow bool)
	Slow(c *core.Client, spec *core.Spec, args []string, share time.Duration)
	// Failed takes the code of an error reply, its first word.
	Failed(code string)
	// Rejected takes a command that was not admitted.
	Rejected(spec *core.Spec)
	// Monitor returns the function that feeds MONITOR, or nil if no client monitors.
	Monitor() func(c *core.Client, db int, spec *core.Spec, args []string)
}

// Commands yields the commands that were given to Recorder.Count in the current interval.
type Commands interface {
	Counted(yield func(*core.Spec, []string) bool)
}

// Recorder measures one pipeline at a time.
type Recorder struct {
	Errors uint64    // error replies, including those inside transactions
	Began  time.Time // the start of the interval

	observer Observer
	client   *core.Client
	tallies  []commands.Tally
	instant  []commands.Tally // the independent commands of a run
	noted    []txn.Command
}

// Begin starts the first interval of a pipeline.
func (r *Recorder) Begin(observer Observer, client *core.Client, now time.Time) {
	r.observer, r.client, r.Errors, r.Began = observer, client, 0, now
}

// SkipWait restarts the interval, so that a wait does not count as the time of a command.
func (r *Recorder) SkipWait() { r.Began = time.Now() }

// Count counts a command that the caller will pass to Report.
func (r *Recorder) Count(spec *core.Spec) {
	if spec.Is(trait.Independent) {
		r.instant = tally(r.instant, spec)
	} else {
		r.tallies = tally(r.tallies, spec)
	}
}

func tally(tallies []commands.Tally, spec *core.Spec) []commands.Tally {
	for i := range tallies {
		if tallies[i].Spec == spec {
			tallies[i].Calls++
			return tallies
		}
	}
	return append(tallies, commands.Tally{Spec: spec, Calls: 1})
}

// Note counts a command, and remembers it in case the interval is slow.
func (r *Recorder) Note(spec *core.Spec, args []string) {
	r.tallies = tally(r.tallies, spec)
	r.noted = append(r.noted, txn.Command{Spec: spec, Args: args})
}

// HasNotes reports whether Note was called in this interval.
func (r *Recorder) HasNotes() bool { return len(r.noted) > 0 }

// Error counts an error reply. spec is nil for a command that was not admitted, and internal
// for a transaction.
func (r *Recorder) Error(spec *core.Spec, text string) {
	r.Errors++
	if !countFailure(r.instant, spec) {
		countFailure(r.tallies, spec)
	}
	r.observer.Failed(commands.ErrorCode(text))
}

func countFailure(tallies []commands.Tally, spec *core.Spec) (found bool) {
	for i, t := range tallies {
		if t.Spec == spec || spec != nil && spec.Flags&core.Internal != 0 && t.Spec.Is(trait.Exec) {
			tallies[i].Failed++
			return true
		}
	}
	return false
}

// ErrorsInside counts the errors among the replies of a transaction.
func (r *Recorder) ErrorsInside(queue []txn.Command, replies []resp.Reply) {
	for i := range min(len(queue), len(replies)) {
		if replies[i].IsError() {
			r.Error(queue[i].Spec, replies[i].Str)
		}
	}
}

// Rejected counts a command that was not admitted.
func (r *Recorder) Rejected(table *commands.Table, args []string) {
	spec := table.Lookup(args[0])
	if spec != nil && len(args) > 1 && len(table.Subs(spec.Name)) > 0 {
		spec = table.LookupSub(args[0], args[1])
	}
	if spec != nil {
		r.observer.Rejected(spec)
	}
}

// Report ends the interval and begins the next.
func (r *Recorder) Report(counted Commands) {
	const keepNotes = 512
	now, calls := time.Now(), time.Duration(0)
	for i := range r.tallies {
		calls += time.Duration(r.tallies[i].Calls)
	}
	share := now.Sub(r.Began) / max(calls, 1)
	allSlow := len(r.instant) > 0 && r.observer.Ran(r.instant, 0)
	if calls > 0 && r.observer.Ran(r.tallies, share) || allSlow {
		r.reportSlow(counted, share, allSlow)
	}
	if clear(r.noted); cap(r.noted) > keepNotes {
		r.noted = nil
	}
	r.noted, r.tallies, r.instant = r.noted[:0], r.tallies[:0], r.instant[:0]
	r.Began = now
}

// reportSlow leaves out a run's independent commands, unless even no time counts as slow.
func (r *Recorder) reportSlow(counted Commands, share time.Duration, allSlow bool) {
	for spec, args := range counted.Counted {
		switch {
		case !spec.Is(trait.Independent):
			r.observer.Slow(r.client, spec, args, share)
		case allSlow:
			r.observer.Slow(r.client, spec, args, 0)
		}
	}
	for _, n := range r.noted {
		r.observer.Slow(r.client, n.Spec, n.Args, share)
	}
}
