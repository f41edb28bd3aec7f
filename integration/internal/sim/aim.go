package sim

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/testhook"
)

// A Step is a log command that has reached a stage on one machine.
type Step struct {
	Stage   testhook.Stage
	Machine *Machine
	Group   uint32
	Command []byte
}

// Is reports whether the command is or contains one of that name. A change of the registry is named
// by the beginning of its key, such as "gone/" for the removal of a node.
func (s Step) Is(name string) bool {
	before := byte(len(name))
	if s.Group == 0 {
		before = '"'
	}
	return bytes.Contains(s.Command, append([]byte{before}, name...))
}

// Observe calls f for every step until stop is called. It runs on the node's goroutine, so blocking delays that step.
func (c *Cluster) Observe(f func(Step)) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.observers = append(slices.Clip(c.observers), &f)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.observers = slices.DeleteFunc(slices.Clone(c.observers), func(other *func(Step)) bool { return other == &f })
	}
}

func (p *process) trace(stage testhook.Stage, group uint32, cmds [][]byte) {
	c := p.machine.cluster
	c.mu.Lock()
	observers := c.observers
	c.mu.Unlock()
	if stage != testhook.Proposed {
		p.awaitThawInCommand(group)
		defer p.awaitThawInCommand(group) // an observer may have paused the node
	}
	for _, cmd := range cmds {
		step := Step{stage, p.machine, group, cmd}
		for _, observe := range observers {
			if !p.dead.Load() {
				(*observe)(step)
			}
		}
		time.Sleep(step.ApplyTime())
	}
}

// OnFrozenCommand calls resumed whenever a node goes on with a data group's command, in the middle of
// which it was paused for d.
func (c *Cluster) OnFrozenCommand(resumed func(d time.Duration)) { c.resumed.Store(&resumed) }

func (p *process) awaitThawInCommand(group uint32) {
	began := time.Now()
	p.awaitThaw()
	if group == 0 || p.dead.Load() {
		return
	}
	if d, resumed := time.Since(began), p.machine.cluster.resumed.Load(); d > 0 && resumed != nil {
		(*resumed)(d)
	}
}

const slowPrefix = "simulated apply time "

// Slow returns an argument that makes its write take so long to apply, on every replica.
func Slow(d time.Duration) string { return slowPrefix + d.String() + ";" }

// ApplyTime returns how long the machine is about to take for a command with a Slow argument, and otherwise 0.
func (s Step) ApplyTime() time.Duration {
	_, rest, slow := bytes.Cut(s.Command, []byte(slowPrefix))
	if !slow || s.Stage != testhook.Committed {
		return 0
	}
	text, _, _ := bytes.Cut(rest, []byte(";"))
	d, _ := time.ParseDuration(string(text)) // Slow has formatted it
	return d
}

// A Hit is the step that Aim has waited for. Step.Machine is the first to reach it.
type Hit struct {
	Step
	Name     string
	Proposer *Machine
}

// Aim waits for a command with one of the names to be proposed and to reach a stage. It then calls
// fire, before the node goes on. If fire pauses machines, they stop right there; the caller can then
// kill them, or cut them off and resume them. Aim goes on waiting while fire returns false.
func (c *Cluster) Aim(names []string, stage testhook.Stage, limit time.Duration, fire func(Hit) bool) (hit Hit, fired bool) {
	var mu sync.Mutex // guards pending, hit and fired
	pending, done := map[string]Hit{}, make(chan struct{})
	stop := c.Observe(func(s Step) {
		mu.Lock()
		defer mu.Unlock()
		if s.Stage == testhook.Proposed && pending != nil {
			if i := slices.IndexFunc(names, s.Is); i >= 0 {
				pending[string(s.Command)] = Hit{Name: names[i], Proposer: s.Machine}
			}
		}
		if h, found := pending[string(s.Command)]; found && s.Stage == stage {
			delete(pending, string(s.Command))
			if h.Step = s; fire(h) {
				hit, fired, pending = h, true, nil
				close(done)
			}
		}
	})
	select {
	case <-done:
	case <-time.After(limit):
	}
	stop()
	mu.Lock()
	defer mu.Unlock()
	pending = nil
	return hit, fired
}

// InternalCommands returns the internal writes of the command table, once a node has started.
func (c *Cluster) InternalCommands() []string { return slices.Clone(*c.commands.Load()) }

// useTable is given the command table of each node that starts.
func (c *Cluster) useTable(hooked any) {
	table := hooked.(*commands.Table)
	var names []string
	for _, spec := range table.Internal() {
		if spec.Flags&core.Write != 0 {
			names = append(names, spec.Name)
		}
	}
	slices.Sort(names)
	c.commands.Store(&names)
	c.state.attach(table)
}
