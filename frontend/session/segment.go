package session

import (
	"context"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/internal/submit"
)

// renewalBytes limits a segment that goes ahead of others because it renews a lock or lease.
const renewalBytes = 16 << 10

// segment is the ops that one runner gets at a time. Those of one plan may run concurrently.
type segment struct {
	queue *queue // only for reading
	ctx   context.Context
	joint bool // it shares a goroutine with other connections, and must not wait for its own sake

	ops     []*op
	planned int           // how many ops there were before the checks
	group   int           // of the first op
	groups  core.GroupSet // of all

	early bool // like all its ops
	noOps bool // its writes are expected to change nothing

	// Of any of the ops.
	writes, slow, scripts bool
	traits                trait.Set
	classes               uint8 // a bit for each core.BatchClass
	newest                *core.Spec
	bytes, enclosed       int

	// Of ordered reads; see markReplicas.
	mark   commands.ReadMark
	remote remoteReplica

	// What the checks have obtained for this attempt.
	confirmation confirmation     // zero without one
	request      *runaway.Request // nil without scripts
	bulk         int64            // see bulkBytes

	// How it was proposed.
	logged [][]string // reused by encodeProposal
	wires  [][]byte   // reused by accept

	outcome outcome // for queue.record
}

func (s *segment) confirmed() bool { return s.confirmation.through != 0 }

// lastNumber returns the number of the last op.
func (s *segment) lastNumber() uint64 { return s.ops[len(s.ops)-1].number }

// fits reports whether a group can take an op in the same request. Cheap reads go through the log
// with writes, so that they see them without another round trip.
func (s *segment) fits(o *op) bool {
	bytes := s.bytes + o.call.size
	switch {
	case len(s.ops) == 0:
		return true
	case s.ops[0].early:
		return o.early && bytes <= renewalBytes
	case s.slow && o.writes(), s.writes && o.slow:
		return false
	case !s.fitsEnclosed(o):
		return false
	}
	return len(s.ops) != s.ops[0].lastStop().window && bytes <= segmentBytes
}

// fitsEnclosed limits the enclosed reads of a proposal. It keeps them apart from renewals, which apply could then defer.
// Those before the first write stay out of it, since they would save no commit and waste one if they are large.
func (s *segment) fitsEnclosed(o *op) bool {
	if o.enclosed {
		return !s.writes || s.enclosed < maxEnclosed && s.class() != core.RenewalBatch
	}
	return s.enclosed == 0 || !o.writes() || s.writes && !o.renews()
}

func (s *segment) add(o *op) {
	s.ops = append(s.ops, o)
	s.planned++
	s.groups |= o.groups
	s.bytes += o.call.size
	s.early = s.ops[0].early && o.early
	s.writes = s.writes || o.writes()
	s.slow = s.slow || o.slow
	if o.enclosed {
		s.enclosed++
	}
	s.scripts = s.scripts || o.call.script > 0
	repeats := len(s.ops) > 1 && o.spec == s.ops[len(s.ops)-2].spec
	if repeats && o.tx == nil && !o.spec.Is(trait.LeaseDo) {
		return
	}
	s.traits |= o.spec.Traits
	s.classes |= 1 << o.class()
	o.any(func(spec *core.Spec, _ []string) bool {
		if spec.Data != nil && (s.newest == nil || spec.FeatureVersion() > s.newest.FeatureVersion()) {
			s.newest = spec
		}
		return false
	})
}

func (s *segment) class() core.BatchClass {
	switch {
	case s.classes&(1<<core.SlowBatch) != 0:
		return core.SlowBatch
	case s.classes&(1<<core.RenewalBatch) != 0 && s.bytes <= renewalBytes:
		return core.RenewalBatch
	}
	return core.FastBatch
}

func (s *segment) reset() {
	clear(s.ops[:s.planned])
	clear(s.logged)
	clear(s.wires)
	*s = segment{ops: trimmed(s.ops), logged: trimmed(s.logged), wires: trimmed(s.wires)}
}

// options says how the log schedules the segment's proposal.
func (s *segment) options(closedLoop bool) submit.Options {
	renewal := s.class() == core.RenewalBatch
	return submit.Options{Renewal: renewal, Early: renewal && s.early, ClosedLoop: closedLoop}
}
