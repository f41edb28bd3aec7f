package session

import (
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
)

// Evictor is the part of key eviction that sessions take part in.
type Evictor interface {
	// Behind reports whether writers are outpacing eviction.
	Behind() bool
	// Throttle waits, for a bounded time, while Behind holds.
	Throttle()
	// Annotate wraps a command for a group's log with node-local facts about key usage.
	// group is nil if this node has no replica.
	Annotate(group *commands.Engine, db int, noTouch bool, args []string) []string
}

// throttle delays a batch that may grow the data while eviction is behind. A large one waits
// longer, because eviction queues behind such writes and a few of them would double the data.
func (s *Session) throttle(calls []call) {
	grows := func(c call) bool {
		if c.spec.Name == commands.LeaseAsName { // a renewal must not wait
			_, c.args = commands.UnwrapLease(c.args)
			c.spec, _ = s.cfg.Table.Resolve(c.args)
		}
		return s.runsOthers(c) || s.cfg.Table.Grows(c.spec, c.args)
	}
	e := s.cfg.Evictor
	if e == nil || !e.Behind() || !slices.ContainsFunc(calls, grows) {
		return
	}
	began, large := time.Now(), sizeOf(calls) >= bulkBytes
	e.Throttle()
	for large && e.Behind() && time.Since(began) < s.cfg.RequestTimeout/2 {
		e.Throttle()
	}
}

// evictionMayBlock reports whether throttle or the memory check could wait.
func (s *Session) evictionMayBlock() bool {
	if e, ok := s.cfg.Evictor.(interface{ Stuck() bool }); ok && e.Stuck() {
		return true
	}
	return s.cfg.Evictor != nil && s.cfg.Evictor.Behind()
}

// runsOthers reports whether a call is a transaction or a script.
func (s *Session) runsOthers(c call) bool {
	return c.spec.Flags&commands.Internal != 0 || s.cfg.Table.RunsProgram(c.spec, commands.Unsigned(c.args))
}

// annotated returns calls after Evictor.Annotate, without modifying the original.
func (s *Session) annotated(g shard.Group, calls []call) []call {
	if s.cfg.Evictor == nil {
		return calls
	}
	copied := false
	for i, c := range calls {
		if !s.state.NoTouch && !s.runsOthers(c) {
			continue
		}
		if args := s.cfg.Evictor.Annotate(g.Engine(), s.state.DB, s.state.NoTouch, c.args); len(args) != len(c.args) {
			if !copied {
				calls, copied = slices.Clone(calls), true
			}
			calls[i].args = args
		}
	}
	return calls
}

// viewSpec applies CLIENT NO-TOUCH to a read.
func (s *Session) viewSpec(spec *commands.Spec) *commands.Spec {
	if s.state.NoTouch {
		return commands.WithoutTouch(spec)
	}
	return spec
}
