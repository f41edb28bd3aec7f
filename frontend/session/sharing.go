package session

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
)

// Ops of several groups can share their round trips. This file decides which do, and with which runner.

const (
	// They weigh at most sharedWeight. Apply cannot interrupt them, so an op that may be slow or
	// have a large reply counts for more.
	sharedWeight = 1024
	heavyOp      = 8

	// The round trips that a transaction must save.
	batchedTrips   = 4
	evaluatedTrips = 8

	// Enclosed reads need no transaction to share their round trips, and in one their keys must be measured and
	// held. So it must save measuredCommits, and may have keysPerCommit of those keys before each write.
	measuredCommits = 8
	keysPerCommit   = 8
)

// opKinds is a set of the kinds of ops that can share.
type opKinds uint8

const (
	plainReads  opKinds = 1 << iota // use just the keys that they name, and need no metadata of their own
	plainWrites                     // likewise
	wrappedOps                      // ONCE and transactions
	scriptOps                       // and enclosed reads of several groups, which need copies too

	allKinds = plainReads | plainWrites | wrappedOps | scriptOps
)

// shareable returns the most ops for which running together saves enough round trips, and their cheapest runner.
// That is byGroup if there are none.
func shareable(ops []op, m mode) (together runner, n int) {
	var run sharedRun
	for i := range ops {
		o := &ops[i]
		if o.answered && o.groups == 0 { // a refusal, or QUEUED
			continue
		}
		kind := o.kind()
		if kind&m.shares == 0 || o.groups&m.failed != 0 || run.isSpoiledBy(kind) {
			break
		}
		run.add(o, kind, m)
		if !run.fits() {
			break
		}
		if r := run.runner(); r != byGroup {
			together, n = r, i+1
		}
	}
	return together, n
}

// sharedRun sums up adjacent ops.
type sharedRun struct {
	kinds         opKinds
	writes        bool
	leftLog       bool // one is a read that has turned out to be large
	inPlace       bool // one should not run on copies
	weight, bytes int
	trips         int // that they would take one by one, beyond the first
	commits       int // those of the trips that separate writes
	enclosed      bool
	last          *op

	// Since the last write.
	gapTrips int // the most that one op has added
	gapKeys  int // of enclosed reads
}

func (r *sharedRun) add(o *op, kind opKinds, m mode) {
	r.kinds |= kind
	r.writes = r.writes || o.writes()
	r.leftLog = r.leftLog || o.leftLog()
	if m.shares&scriptOps != 0 && o.any(needsItsGroup) {
		r.inPlace = true
	}
	r.bytes += o.call.size
	switch {
	case o.enclosed: // its values are measured
		keys := countKeys(o.spec, o.args)
		r.enclosed, r.weight, r.gapKeys = true, r.weight+keys, r.gapKeys+keys
	case !o.writes(), commands.ClassOf(o.call.spec) == core.SlowBatch:
		r.weight += max(1, len(o.queued())) + heavyOp - 1
	default:
		r.weight += max(1, len(o.queued()))
	}
	trips := 0
	switch {
	case r.last == nil:
	case o.route == acrossGroups && !o.enclosed:
		trips = evaluatedTrips
	case m.ordered && o.groups != r.last.groups:
		trips = 1
	}
	r.trips, r.gapTrips, r.last = r.trips+trips, max(r.gapTrips, trips), o
	if o.writes() && r.gapKeys <= keysPerCommit { // or else the run does not fit
		r.commits += r.gapTrips
		r.gapTrips, r.gapKeys = 0, 0
	}
}

func (r *sharedRun) needsCopies() bool { return r.kinds&scriptOps != 0 }

func (r *sharedRun) fits() bool {
	if r.inPlace && r.needsCopies() || r.writes && (r.leftLog || r.gapKeys > keysPerCommit) {
		return false
	}
	return r.weight <= sharedWeight && r.bytes <= segmentBytes
}

func (r *sharedRun) runner() runner {
	switch {
	case r.kinds == plainReads && r.trips > 0:
		return orderedReads
	case r.enclosed && (r.commits < measuredCommits || r.gapKeys > 0): // reads at the end would save nothing
		return byGroup
	case r.writes && !r.needsCopies() && r.trips >= batchedTrips:
		return batched
	case r.writes && r.trips >= evaluatedTrips:
		return evaluated
	}
	return byGroup
}

// isSpoiledBy reports whether the run pays as it is, and an op of some kind would need a costlier runner.
func (r *sharedRun) isSpoiledBy(kind opKinds) bool {
	switch r.runner() {
	case orderedReads:
		return kind == wrappedOps || kind == scriptOps
	case batched:
		return kind == scriptOps
	}
	return false
}

// kind returns 0 for an op that cannot share.
func (o *op) kind() opKinds {
	switch {
	case o.answered, o.early, o.lastStop().waits(), isRefusal(o.call.spec):
		return 0
	case o.route == scattered, o.route == acrossGroups && o.call.script == 0 && !o.enclosed, o.any(reachesOtherKeys):
		return 0
	case o.tx != nil && (len(o.tx.Watched) > 0 || len(o.tx.Queue) == 0 || o.tx.Mixed()):
		return 0
	case o.call.script > 0, o.route == acrossGroups:
		return scriptOps
	case o.once != nil || o.tx != nil:
		return wrappedOps
	case o.writes():
		return plainWrites
	}
	return plainReads
}

// reachesOtherKeys reports whether a command has no keys, or depends on more than them although it is no script.
func reachesOtherKeys(spec *core.Spec, args []string) bool {
	return spec.Flags&(core.Internal|core.AllShards) != 0 || spec.Is(trait.Lease) || !hasKeys(spec, args) ||
		commands.SortPatterns(spec, args) != nil
}

// needsItsGroup reports whether a command should not run on copies.
func needsItsGroup(spec *core.Spec, _ []string) bool {
	return spec.Is(trait.Renews | trait.InspectsKey)
}
