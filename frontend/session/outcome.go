package session

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
)

// outcome is what an attempt at a segment has done. A runner fills in the results of the ops and returns
// this. Only queue.record turns it into progress.
type outcome struct {
	answered int       // the first ops, except those in stops
	stops    []stopped // in order. An op that is in neither has not run, and is planned again.

	groups   core.GroupSet // that took part, if they may differ from the segment's
	local    bool          // the replies are from a confirmed local replica
	grew     bool          // the data, by much
	waited   bool          // the client has blocked, so its backoff starts over
	rerouted bool          // the router has a newer layout
	outage   *outage       // that the parts of a scatter have met; may be nil
}

// stopped is adjacent ops of a segment with the same stop.
type stopped struct {
	from, to int
	*stop
}

// stop says why an attempt has left an op without a result, and what the next one must know.
type stop struct {
	reason reason
	reply  resp.Reply // see the reasons
	err    error      // of failed

	deferrals    int          // how often apply has put it off
	window       int          // the most ops in the next proposal; 0: all
	memory       int          // the bytes of needsMemory
	confirmation confirmation // that the next attempt can use again
}

// confirmation says that a local replica is recent enough for some reads.
type confirmation struct {
	through uint64 // the number of the last of them
	now     int64  // the replica's log time
	stale   bool   // no leader has confirmed it, which READONLY permits
}

type reason uint8

const (
	// The op is planned again at once.
	yielded      reason = iota // the ops before it have used up the attempt
	needsMemory                // for its reply
	mustRunAlone               // not together with the ops of other groups
	unconfirmed                // a read confirmation has failed
	tooSlow                    // a read that must not go through the log

	// The op is planned again after the backoff. The first three have the group's refusal as their reply.
	moved    // its slot
	held     // its key, by a transaction across groups
	spans    // its script needs other groups
	deferred // by apply

	// The op ends.
	denied   // with the reply
	rejected // the same, but under ONCE an earlier attempt may have a reply
	failed   // its groups are unavailable
)

// waits reports whether the backoff must precede the next attempt.
func (s *stop) waits() bool { return s.refused() || s.reason == deferred }

func (s *stop) refused() bool { return s.reason == moved || s.reason == held || s.reason == spans }

// refusedBy classifies a reply for which commands.IsWrongGroup holds.
func refusedBy(refusal resp.Reply) *stop {
	if _, ok := commands.HeldName(refusal); ok {
		return &stop{reason: held, reply: refusal}
	}
	if _, ok := commands.SpansFailure(refusal); ok {
		return &stop{reason: spans, reply: refusal}
	}
	return &stop{reason: moved, reply: refusal}
}

func failedWith(err error) *stop     { return &stop{reason: failed, err: err} }
func deniedWith(text string) *stop   { return &stop{reason: denied, reply: resp.Error(text)} }
func rejectedWith(text string) *stop { return &stop{reason: rejected, reply: resp.Error(text)} }

// stopAfter is the outcome of an attempt that has answered n ops, and has stopped at the next.
func stopAfter(n int, why *stop) outcome {
	return outcome{answered: n, stops: []stopped{{n, n + 1, why}}}
}

// stopAll is the outcome of an attempt that has stopped the first n ops.
func stopAll(n int, why *stop) outcome { return outcome{stops: []stopped{{0, n, why}}} }

// succeeded returns how many of the first ops have a result.
func (o *outcome) succeeded() int {
	if len(o.stops) > 0 {
		return min(o.answered, o.stops[0].from)
	}
	return o.answered
}

// failed reports whether the first op has.
func (o *outcome) failed() bool {
	return o.answered == 0 && len(o.stops) > 0 && o.stops[0].reason == failed
}
