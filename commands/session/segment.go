package session

import (
	"context"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/internal/submit"
)

// renewalBytes limits a segment that goes ahead of others because it renews a lock or lease.
const renewalBytes = 16 << 10

// segment is the ops that one runner gets at a time. Those of one plan may run concurrently.
type segment struct {
	queue *queue
	ctx   context.Context
	joint bool // it shares a goroutine with other connections, and must not wait for its own sake

	ops     []*op
	planned int               // how many ops there were before the checks
	group   int               // of the first op
	groups  commands.GroupSet // of all; a runner adds those that it finds

	early bool // like all its ops

	// Of any of the ops.
	writes, slow, scripts bool
	traits                trait.Set
	classes               uint8 // a bit for each commands.BatchClass
	newest                *commands.Spec
	bytes                 int

	// Set by the checks.
	confirmed bool             // the local replica is recent enough
	now       int64            // its log time
	stale     bool             // no leader has confirmed it, which READONLY permits
	request   *runaway.Request // nil without scripts
	bulk      int64            // see bulkBytes

	// Set by the runner.
	mark   commands.ReadMark // see markReplicas
	batch  bool              // the proposal is one log command
	v1     bool              // the group refuses nothing, but a script can imitate a refusal
	grew   bool              // the data, by much
	logged [][]string        // reused by encode
	wires  [][]byte          // reused by accept
}

// fits reports whether a group can take an op in the same request. Cheap reads go through the log
// with writes, so that they see them without another round trip.
func (s *segment) fits(o *op) bool {
	if len(s.ops) > 0 && s.ops[0].early {
		return o.early && s.bytes+o.call.size <= renewalBytes
	}
	return len(s.ops) == 0 ||
		len(s.ops) != s.ops[0].last().window && s.bytes+o.call.size <= segmentBytes && !(s.slow && o.writes()) && !(s.writes && o.slow)
}

func (s *segment) add(o *op) {
	s.ops, s.planned, s.groups, s.bytes = append(s.ops, o), s.planned+1, s.groups|o.groups, s.bytes+o.call.size
	s.early = s.ops[0].early && o.early
	s.writes, s.slow, s.scripts = s.writes || o.writes(), s.slow || o.slow, s.scripts || o.call.script > 0
	if n := len(s.ops); n > 1 && o.spec == s.ops[n-2].spec && o.tx == nil && !o.spec.Is(trait.LeaseDo) {
		return
	}
	s.traits, s.classes = s.traits|o.spec.Traits, s.classes|1<<o.class()
	o.any(func(spec *commands.Spec, _ []string) bool {
		if spec.Data != nil && (s.newest == nil || spec.FeatureVersion() > s.newest.FeatureVersion()) {
			s.newest = spec
		}
		return false
	})
}

// cut leaves the ops from a position on for a later attempt. A joint segment runs whole or not at all.
func (s *segment) cut(at int) {
	if s.joint {
		at = 0
	}
	s.ops = s.ops[:at]
}

// mayWait reports whether the segment has the connection's goroutine. If not, it is left to that.
func (s *segment) mayWait() bool {
	if s.joint {
		s.cut(0)
	}
	return !s.joint
}

// fail ends a segment of which nothing has run.
func (s *segment) fail(err error) {
	s.ops[0].fail(err)
	s.cut(0)
}

func (s *segment) class() commands.BatchClass {
	switch {
	case s.classes&(1<<commands.SlowBatch) != 0:
		return commands.SlowBatch
	case s.classes&(1<<commands.RenewalBatch) != 0 && s.bytes <= renewalBytes:
		return commands.RenewalBatch
	}
	return commands.FastBatch
}

func (s *segment) reset() {
	clear(s.ops[:s.planned])
	clear(s.logged)
	clear(s.wires)
	*s = segment{ops: trimmed(s.ops), logged: trimmed(s.logged), wires: trimmed(s.wires)}
}

// options says how the log schedules the segment's proposal.
func (s *segment) options(closedLoop bool) submit.Options {
	renewal := s.class() == commands.RenewalBatch
	return submit.Options{Renewal: renewal, Early: renewal && s.early, ClosedLoop: closedLoop}
}
