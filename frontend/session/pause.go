package session

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/txn"
)

// Pauses is the CLIENT PAUSE state of a node. It is made before the command table, because
// CLIENT PAUSE changes it. It is safe for concurrent use.
type Pauses struct {
	on      atomic.Bool  // there may be a pause; checked for every command
	waiting atomic.Int64 // clients whose command is postponed

	mu      sync.Mutex // guards all below
	until   time.Time
	all     bool          // not only writes wait
	changed chan struct{} // closed when any of it changes
}

// NewPauses returns a Pauses with no pause in effect.
func NewPauses() *Pauses { return &Pauses{changed: make(chan struct{})} }

// Pause postpones all commands, or only writes, for d. It never shortens a pause.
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

func (p *Pauses) active() bool { return p.on.Load() }

// wait returns true when a command may run, or false if gone is closed first. Meanwhile INFO and
// CLIENT LIST show the client as blocked.
func (p *Pauses) wait(c *core.Client, writes bool, gone <-chan struct{}) bool {
	c.Change(func(state *core.ClientState) { state.Blocked = true })
	defer c.Change(func(state *core.ClientState) { state.Blocked = false })
	p.waiting.Add(1)
	defer p.waiting.Add(-1)
	for left, changed := p.left(writes); left > 0; left, changed = p.left(writes) {
		select {
		case <-time.After(left):
		case <-changed:
		case <-gone:
			return false
		}
	}
	return true
}

// pause waits while the node is paused for a command, and reports whether it was.
func (s *Session) pause(p *pipeline, spec *core.Spec, args []string) (waited bool) {
	if s.client.OnSentinelPort() { // as a Sentinel is another process, its clients must still find the master
		return false
	}
	writes := s.node.pausesAsWrite(txn.Command{Spec: spec, Args: args}) || spec.Is(trait.Exec) && slices.ContainsFunc(s.tx.Queue, s.node.pausesAsWrite)
	if left, _ := s.node.Pauses.left(writes); left <= 0 {
		return false
	}
	s.execute(p)
	p.freeLists()
	s.beforeWait(p)
	s.turn.Release()
	if !s.node.Pauses.wait(s.client, writes, s.wire.Gone()) {
		s.end()
	}
	p.stats.SkipWait()
	return true
}

// pausesAsWrite reports whether a command waits during CLIENT PAUSE WRITE.
func (n *Node) pausesAsWrite(q txn.Command) bool {
	if q.Spec.Flags&core.Write == 0 || q.Spec.Is(trait.PausesAsRead) {
		return q.Spec.Is(trait.PausesAsWrite)
	}
	return !q.Spec.Is(trait.Script) || !n.Scripts.ReadOnlyScript(q.Spec, q.Args)
}
