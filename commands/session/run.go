package session

import (
	"context"
	"sort"
	"strings"
	"time"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/output"
	"coordd/commands/session/internal/stats"
	"coordd/commands/session/internal/txn"
	"coordd/commands/trait"
	"coordd/resp"
)

// Limits of a run. A longer pipeline becomes several runs, one after another,
// so that what a connection holds in memory at a time is bounded.
const (
	runCommands = 4096
	runBytes    = 16 << 20 // of arguments; one command alone may have more
	keepCalls   = 512      // the capacity that an idle run keeps
)

// run is adjacent commands of a pipeline that are executed together. Either it only reads, or it
// writes and its reads are cheap. Those go through the log with the writes, so that they see them
// without another round trip. It implements fanout.Run.
type run struct {
	// Of the pipeline.
	specs []*commands.Spec // nil for an unknown command
	exec  *executor
	out   output.Writer
	stats stats.Recorder

	number   uint64       // of the command that is being added
	once     *onceRequest // of that command, or nil
	steps    []step
	answered int     // steps whose replies have been written
	shares   []share // by round, then by group
	round    int     // where the current round begins in shares
	lookup   share   // reused by Read
	writes   bool
	slow     bool // has a read that must not go through the log
	bytes    int
	classes  uint8 // a bit for each commands.BatchClass of its commands

	crosses  bool   // it has a crossing
	marked   bool   // see markPlainReads
	setbacks int    // stretches in a row that have answered little
	ordered  bool   // see order.go
	tried    uint64 // the last command that must not begin a stretch

	acknowledges bool // its steps are acknowledgements of ONCE
}

// step is one command of a run, and where its reply comes from.
type step struct {
	number     uint64
	once       *onceRequest
	spec       *commands.Spec // nil if the command was refused or queued
	args       []string
	tx         txn.Transaction // of EXEC
	line       string          // if set, the reply: a type byte and a text
	many       fanout.Gatherer // if set, builds the reply
	fanout.Ref                 // otherwise, the call that has it
}

func (st *step) isSingle() bool   { return st.line == "" && st.many == nil }
func (st *step) fail(text string) { st.line = "-" + text }

// counted reports whether the step appears in statistics. EXEC counts itself and its commands.
func (st *step) counted() bool { return st.spec != nil && st.spec.Flags&commands.Internal == 0 }

// share is what one group does for a run. It has the replies of one chunk of its calls at a time.
type share struct {
	group   int
	calls   []call
	writes  bool            // the chunk goes through the log
	ctx     context.Context // if not nil, replaces that of the request
	bytes   int             // at least those of its arguments
	classes uint8           // see run
	scripts int             // calls that run one
	horizon uint64          // the number of the last command that the next chunk may have; 0: any

	mark commands.ReadMark // see markReplicas

	// Set by a batch.
	done  bool // its first chunk has been executed, or has to wait for other shares
	asked bool // the first attempt at a read confirmation was made

	// Set by the executor.
	judge     commands.Judge // the client's before the first attempt
	err       error          // of all calls from the chunk on
	v1        bool           // the group refuses nothing, but a script can imitate a refusal
	confirmed bool           // the local replica is recent enough
	joint     bool           // a jointRequest is reading for it
	now       int64
	from      int          // where the chunk begins in calls
	replies   [][]byte     // of a chunk that writes
	views     []resp.Reply // of one that only reads
	held      int          // the chunk's bytes in the node's reply memory
	needs     int          // the same for the read that has ended it
	resumed   bool         // it is not the first chunk
	abandoned bool         // the calls after the chunk count as refused, and are rerouted

	// Of the last proposal.
	batch     bool
	sent      int // calls
	outcome   commands.BatchOutcome
	window    int // the most calls in the next one; 0: all
	deferrals int
	deferred  time.Time // since when
}

func (sh *share) pending() bool { return len(sh.calls) > 0 && !sh.done }

// rest returns the calls after the chunk.
func (sh *share) rest() []call { return sh.calls[sh.from+len(sh.replies)+len(sh.views):] }

// next returns those of rest that are within the horizon.
func (sh *share) next() []call {
	calls := sh.rest()
	if sh.horizon == 0 {
		return calls
	}
	return calls[:sort.Search(len(calls), func(i int) bool { return calls[i].number > sh.horizon })]
}

// stopped reports whether the share needs another chunk.
func (sh *share) stopped() bool { return sh.err == nil && !sh.abandoned && len(sh.rest()) > 0 }

// ran reports whether a call from the chunk on has a reply.
func (sh *share) ran(call int) bool { return call < len(sh.calls)-len(sh.rest()) }

// refuseNext makes a chunk that answers the next command with an error.
func (sh *share) refuseNext(text string) {
	for rest := sh.rest(); sh.stopped() && sh.rest()[0].number == rest[0].number; {
		if sh.writes {
			sh.replies = append(sh.replies, resp.Error(text).Append(nil, resp.Wire))
		} else {
			sh.views = append(sh.views, resp.Error(text))
		}
	}
}

// call is a command, or the part of one, that one group executes.
type call struct {
	number uint64 // of the client's command
	spec   *commands.Spec
	args   []string
	script int          // commands.ScriptPosition
	once   *onceRequest // may be nil
}

func (c call) writes() bool { return c.spec.Flags&commands.Write != 0 }

// shareOf returns a group's share of the current round. It is valid until the next call.
func (r *run) shareOf(group int) *share {
	for len(r.shares) <= r.round+group {
		r.shares = append(r.shares, share{group: len(r.shares) - r.round})
	}
	return &r.shares[r.round+group]
}

// NextRound gives every group a new share. Earlier ones keep their replies.
func (r *run) NextRound() { r.round = len(r.shares) }

// fits reports whether the run can take a command without being executed first.
func (r *run) fits(spec *commands.Spec, args []string) bool {
	switch {
	case len(r.steps) == 0:
		return true
	case r.bytes+size(args) > runBytes:
		return false
	case spec.Flags&commands.Write != 0 && r.slow:
		return false
	}
	return !isSlowRead(spec) || !r.writes
}

// count accounts for a command that is about to be added.
func (r *run) count(spec *commands.Spec, args []string) {
	r.bytes += size(args)
	r.writes = r.writes || spec.Flags&commands.Write != 0
	r.slow = r.slow || isSlowRead(spec)
	r.classes |= 1 << classOf(spec, args)
}

// classOf counts a LOCK under a lease as a renewal, like any other LOCK.
func classOf(spec *commands.Spec, args []string) commands.BatchClass {
	if spec.Is(trait.LeaseDo) && len(args) > 3 && strings.EqualFold(args[3], "lock") {
		return commands.RenewalBatch
	}
	return commands.ClassOf(spec)
}

// isSlowRead reports whether a command is a read that takes long or returns many values. In the
// log it would delay all writes, on every node.
func isSlowRead(spec *commands.Spec) bool {
	return spec.Flags&commands.Read != 0 && (spec.Flags&commands.Fast == 0 || spec.Is(trait.ManyValues))
}

// put adds the step of the current command.
func (r *run) put(st step) {
	st.number, st.once = r.number, r.once
	r.steps = append(r.steps, st)
}

// answerWith adds a step whose reply is a simple string or an error.
func (r *run) answerWith(spec *commands.Spec, args []string, reply resp.Reply) {
	r.put(step{spec: spec, args: args, line: string(reply.Kind) + reply.Str})
}

func (r *run) refuse(text string) { r.answerWith(nil, nil, resp.Error(text)) }

// call returns a call of the current command.
func (r *run) call(spec *commands.Spec, args []string) call {
	return call{r.number, spec, args, commands.ScriptPosition(spec, args), r.once}
}

func (r *run) Add(group int, spec *commands.Spec, args []string) fanout.Ref {
	sh, c := r.shareOf(group), r.call(spec, args)
	sh.calls = append(sh.calls, c)
	sh.writes, sh.bytes, sh.classes = sh.writes || c.writes(), r.bytes, r.classes
	sh.scripts += min(c.script, 1)
	return fanout.Ref{Share: r.round + group, Call: len(sh.calls) - 1}
}

func (r *run) Result(ref fanout.Ref) fanout.Result {
	sh := &r.shares[ref.Share]
	if sh.err != nil {
		return fanout.Result{Err: sh.err}
	}
	result := fanout.Result{Refused: r.refused(ref), Partial: r.partlyRefused(ref)}
	switch {
	case !sh.ran(ref.Call):
		result.Reply = commands.WrongGroup()
	case sh.writes:
		result.Reply = parseLogReply(sh.replies[ref.Call-sh.from])
	default:
		result.Reply = sh.views[ref.Call-sh.from]
	}
	return result
}

// Read confirms a local replica only once per round.
func (r *run) Read(group int, spec *commands.Spec, args []string) resp.Reply {
	sh, one := r.shareOf(group), &r.lookup
	*one = share{
		group: group, now: sh.now, confirmed: sh.confirmed,
		calls: append(one.calls[:0], call{spec: spec, args: args}), views: one.views[:0],
	}
	defer func() { clear(one.calls); clear(one.views) }()
	for r.exec.do(one); one.stopped(); {
		r.exec.resume(one, false)
	}
	if r.exec.replies.Release(one.held); one.err != nil {
		return r.exec.node.failures().Reply(one.err, false)
	}
	sh.now, sh.confirmed = one.now, one.confirmed
	return one.views[0]
}

// start executes the first chunks of the current round, as far as they may run in parallel.
func (r *run) start() {
	r.ordered = r.needsOrder()
	for i := r.round; i < len(r.shares) && (r.ordered || r.crosses); i++ {
		if sh := &r.shares[i]; sh.pending() {
			sh.horizon, sh.judge = r.horizon(sh), r.exec.client.Judge()
			sh.done = r.ordered || len(sh.next()) == 0
		}
	}
	spec := r.steps[0].spec
	r.exec.start(r.shares[r.round:], len(r.steps) == 1 && spec != nil && spec.Is(trait.BestEffort))
}

// firstStopped returns the index of the share with the earliest call that has not run, or -1.
func (r *run) firstStopped() int {
	first := -1
	for i := range r.shares {
		if sh := &r.shares[i]; sh.stopped() && (first < 0 || sh.rest()[0].number < r.shares[first].rest()[0].number) {
			first = i
		}
	}
	return first
}

// report ends an interval of the statistics.
func (r *run) report() { r.stats.Report(r) }

// Counted implements stats.Commands.
func (r *run) Counted(yield func(*commands.Spec, []string) bool) {
	for i := range r.steps {
		if st := &r.steps[i]; st.counted() && !yield(st.spec, st.args) {
			return
		}
	}
}

// reset empties the run and drops its references.
func (r *run) reset() {
	clear(r.steps)
	r.steps = trimmed(r.steps)
	if r.round > 0 {
		r.shares, r.round = nil, 0
	}
	for g := range r.shares {
		sh := &r.shares[g]
		clear(sh.calls)
		clear(sh.views)
		clear(sh.replies)
		*sh = share{group: g, calls: trimmed(sh.calls), views: trimmed(sh.views), replies: trimmed(sh.replies)}
	}
	r.writes, r.slow, r.bytes, r.classes, r.answered = false, false, 0, 0, 0
	r.crosses, r.ordered, r.marked, r.tried, r.setbacks = false, false, false, 0, 0
}

// trimmed empties a list, and frees it if it is large.
func trimmed[T any](list []T) []T {
	if cap(list) > keepCalls {
		return nil
	}
	return list[:0]
}
