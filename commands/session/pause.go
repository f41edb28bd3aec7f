package session

import (
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
)

// Pauses is CLIENT PAUSE on a node: until it is over, commands wait. It is made
// before the table of commands, since CLIENT PAUSE changes it. Safe for many
// goroutines; nil never pauses.
type Pauses struct {
	on      atomic.Bool  // there may be a pause: so much is looked at for every command
	waiting atomic.Int64 // clients whose command is postponed

	mu      sync.Mutex // guards all below
	until   time.Time
	all     bool          // not only writes wait
	changed chan struct{} // closed when any of it changes
}

// NewPauses makes one that is over.
func NewPauses() *Pauses { return &Pauses{changed: make(chan struct{})} }

// Pause has commands wait for d, or only those that may write. A pause that
// lasts longer already is not made shorter.
func (p *Pauses) Pause(d time.Duration, all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := time.Now().Add(d); until.After(p.until) {
		p.until = until
	}
	p.all = all
	p.change()
	p.on.Store(true)
}

// Unpause ends the pause.
func (p *Pauses) Unpause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = time.Time{}
	p.on.Store(false)
	p.change()
}

// Waiting returns how many clients wait for the pause to end.
func (p *Pauses) Waiting() int { return int(p.waiting.Load()) }

func (p *Pauses) change() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// left is how long a command has to wait, if nothing changes before.
func (p *Pauses) left(writes bool) (d time.Duration, changed <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	left := time.Until(p.until)
	if left <= 0 {
		p.on.Store(false)
	}
	if !p.all && !writes {
		return 0, nil
	}
	return left, p.changed
}

// paused tells whether a command may have to wait.
func (s *Session) paused() bool { return s.cfg.Pauses != nil && s.cfg.Pauses.on.Load() }

// pause waits while the node is paused for this command, and tells whether it had
// to. What was answered before it is sent first. When the client goes meanwhile,
// nothing more of it is carried out.
func (s *Session) pause(r *run, spec *commands.Spec, args []string) (waited bool) {
	writes := s.mayWrite(spec, args)
	for ; !s.state.Closing; waited = true {
		left, changed := s.cfg.Pauses.left(writes)
		if left <= 0 {
			break
		}
		if !waited {
			s.carryOut(r)
			s.sendAll(r)
			_ = s.wire.Flush() // an error has ended the connection, which Gone tells
			s.order.Release()
			s.setPaused(true)
		}
		over := time.NewTimer(left)
		select {
		case <-over.C:
		case <-changed:
		case <-s.wire.Gone():
			s.end()
		}
		over.Stop()
		r.began = time.Now() // to wait is not to work
	}
	if waited {
		s.setPaused(false)
	}
	return waited
}

// setPaused shows a paused client as blocked in INFO and CLIENT LIST.
func (s *Session) setPaused(paused bool) {
	s.client.Change(func(state *commands.ClientState) { state.Blocked = paused })
	if paused {
		s.cfg.Pauses.waiting.Add(1)
	} else {
		s.cfg.Pauses.waiting.Add(-1)
	}
}

// mayWriteByHand are commands that are no writes by their flags and may change
// data or reach other clients.
var mayWriteByHand = map[string]bool{
	"publish": true, "spublish": true, "pfcount": true,
}

// mayWrite tells whether a command waits in a pause of writes.
func (s *Session) mayWrite(spec *commands.Spec, args []string) bool {
	switch spec.Name {
	case "script|load", "script|flush": // replicated, but they change no data
		return false
	case "eval", "evalsha", "fcall":
		return s.cfg.ReadOnlyScript == nil || !s.cfg.ReadOnlyScript(spec, args)
	case "exec":
		for _, q := range s.tx.queue {
			if s.mayWrite(q.spec, q.args) {
				return true
			}
		}
	}
	return spec.Flags&commands.Write != 0 || mayWriteByHand[spec.Name]
}
