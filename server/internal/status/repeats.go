package status

import (
	"log/slog"
	"sync/atomic"
	"time"

	"coordd/commands"
)

// PausedRepeats counts and logs the repeating SCHEDULE items that a full group holds back.
type PausedRepeats struct {
	Started time.Time
	Log     *slog.Logger
	Count   atomic.Uint64

	logged atomic.Int64 // log time of the last warning, in minutes
}

// Observe takes the effects of an entry, and ignores them during log replay.
func (p *PausedRepeats) Observe(e *commands.Effects) {
	for _, effect := range e.Emitted {
		r, ok := effect.(commands.RepeatPostponed)
		if !ok || e.Now < p.Started.UnixMilli() {
			continue
		}
		if r.First {
			p.Count.Add(1)
		}
		if minute := e.Now / time.Minute.Milliseconds(); minute > p.logged.Load() {
			p.logged.Store(minute)
			p.Log.Warn("repeating SCHEDULE items are paused because memory or disk space is short; check that their queues have workers, or use SKIPIFPENDING",
				"queue", r.List, "length", r.Length)
		}
	}
}
