package proposal

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/replica"
)

const (
	// stalledApply is how long an entry with renewals may take before their origins hear of its commit.
	stalledApply = 100 * time.Millisecond
	commitPoll   = 10 * time.Millisecond
)

// commitWatch reports the renewals that are committed while a slow command keeps them from being applied.
// Raft's futures end only after apply, so it reads the log. It lives for one term.
type commitWatch struct {
	replica *replica.Replica
	report  func(entry.Section)

	overdue atomic.Int32 // entries

	mu      sync.Mutex // guards scanned
	scanned uint64
}

// begin is called for an entry with renewals, and end when it has been applied or lost.
func (w *commitWatch) begin() (end func()) {
	timer := time.AfterFunc(stalledApply, func() {
		if w.overdue.Add(1) == 1 {
			w.poll()
		}
	})
	return func() {
		if !timer.Stop() {
			w.overdue.Add(-1)
		}
	}
}

func (w *commitWatch) poll() {
	for w.scan(); wait.Sleep(w.replica.Context, commitPoll) && w.overdue.Load() > 0; {
		w.scan()
	}
}

func (w *commitWatch) scan() {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.replica
	for w.scanned = max(w.scanned, r.Applied()); w.scanned < r.Raft.CommitIndex(); w.scanned++ {
		var l raft.Log
		if r.Log.GetLog(w.scanned+1, &l) != nil || l.Type != raft.LogCommand || len(l.Data) == 0 { // later renewals make up for it
			continue
		}
		e, _ := entry.Parse(l.Data) // apply reports an error
		for _, s := range e.Sections {
			if _, renewals := NodeOf(s.Origin); renewals {
				w.report(s)
			}
		}
	}
}
