package session

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// Limits of a run. A longer pipeline becomes several runs, one after another,
// so that what a connection holds in memory at a time is bounded.
const (
	runCommands = 4096
	runBytes    = 16 << 20 // of arguments; one command alone may have more
	sendAt      = 64 << 10 // bytes of replies that are passed on before a run has ended
	keepOut     = 64 << 10 // bytes of room for replies that a run keeps when it is idle
	keepCalls   = 512      // the same, in commands
)

// run is what is handed over together: neighbouring commands of a pipeline,
// with the place of each one's reply. A run either only reads, or it writes and
// its reads are cheap: those ride the log with the writes, so that they see
// what was written before them without another round.
type run struct {
	number  uint64 // of the client's command that is being taken in
	steps   []step
	shares  []share // by round, then by group
	round   int     // where the current round begins in shares
	lookup  share   // reused by look
	writes  bool
	slow    bool // has a read that must not ride the log
	bytes   int
	classes uint8 // a bit for each commands.BatchClass of its commands

	answered int  // steps whose replies have been written
	gone     bool // the client has

	tallies []commands.Tally // of the present stretch
	noted   []noted
	began   time.Time // when the stretch did

	out            []byte // replies on their way to the wire
	served, failed uint64 // commands answered, and those of them with an error
}

// step is one command of a run: where its reply comes from.
type step struct {
	number  uint64   // of the client's command
	said    string   // not "": this line, which needed no group
	many    gatherer // not nil: several groups answer it
	spec    *commands.Spec
	args    []string
	callRef                    // else: this call
	queue   []queued           // of EXEC: what the call consists of
	watched []commands.Watched // of EXEC
}

// callRef locates a call in a run.
type callRef struct{ share, call int }

// gatherer makes the reply to a command that several groups answer, once all
// shares of the run have been carried out.
type gatherer interface {
	gather(s *Session, r *run) resp.Reply
}

// share is what one group does for a run. It has the replies of one chunk of its calls at a time.
type share struct {
	group   int
	calls   []call
	writes  bool            // the chunk goes through the log
	ctx     context.Context // if not nil, replaces that of the request
	bytes   int             // at least those of its arguments
	classes uint8           // see run
	scripts int             // calls that run one

	// Set by a batch.
	done  bool // its first chunk has been carried out
	asked bool // the first attempt at a read confirmation was made

	// Filled in by carrying it out.
	judge     commands.Judge // the client's before the first attempt
	err       error          // of all calls from the chunk on
	v1        bool           // the group refuses nothing, but a script can imitate a refusal
	confirmed bool           // the local replica is recent enough
	now       int64
	from      int          // where the chunk begins in calls
	replies   [][]byte     // of a chunk that writes
	views     []resp.Reply // of one that only reads
	held      int          // the chunk's bytes in Session.replies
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

// stopped reports whether the share needs another chunk.
func (sh *share) stopped() bool { return sh.err == nil && !sh.abandoned && len(sh.rest()) > 0 }

// ran reports whether a call from the chunk on has a reply.
func (sh *share) ran(call int) bool { return call < len(sh.calls)-len(sh.rest()) }

// call is a command, or the part of one, that one group carries out.
type call struct {
	number uint64 // of the client's command
	spec   *commands.Spec
	args   []string
	script int // commands.ScriptPosition
}

func (c call) writes() bool { return c.spec.Flags&commands.Write != 0 }

// shareOf returns a group's share of the current round. It is valid until the next call.
func (r *run) shareOf(group int) *share {
	for len(r.shares) <= r.round+group {
		r.shares = append(r.shares, share{group: len(r.shares) - r.round})
	}
	return &r.shares[r.round+group]
}

// nextRound gives every group a new share. Earlier ones keep their replies.
func (r *run) nextRound() { r.round = len(r.shares) }

// fits tells whether the run may take this command as well; if not, it must be
// carried out first. An empty run takes anything.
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

// count takes note of a command that the run will hold.
func (r *run) count(spec *commands.Spec, args []string) {
	r.bytes += size(args)
	r.writes = r.writes || spec.Flags&commands.Write != 0
	r.slow = r.slow || isSlowRead(spec)
	r.classes |= 1 << commands.ClassOf(spec)
}

// isSlowRead tells whether a command is a read that takes long, or that answers with
// many values: on the log it would hold up the writes of everybody, on every node.
func isSlowRead(spec *commands.Spec) bool {
	const fastRead = commands.Read | commands.Fast
	switch spec.Flags & fastRead {
	case commands.Read:
		return true
	case fastRead:
		return spec.Name == "mget" || spec.Name == "hmget"
	}
	return false
}

// refuse takes the place of a command that did not get through the gates.
func (r *run) refuse(text string) { r.say(resp.Error(text)) }

// say answers with a simple string or an error, when the turn comes.
func (r *run) say(reply resp.Reply) {
	r.put(step{said: string(reply.Kind) + reply.Str})
}

// put adds the step of the command that is being taken in.
func (r *run) put(st step) {
	st.number = r.number
	r.steps = append(r.steps, st)
}

// answerWith is say for a command that passed the gates.
func (r *run) answerWith(spec *commands.Spec, args []string, reply resp.Reply) {
	r.say(reply)
	st := &r.steps[len(r.steps)-1]
	st.spec, st.args = spec, args
}

// add has one group carry out a command, or the part of one.
func (r *run) add(group int, spec *commands.Spec, args []string) callRef {
	sh := r.shareOf(group)
	c := call{r.number, spec, args, commands.ScriptPosition(spec, args)}
	sh.calls = append(sh.calls, c)
	sh.writes, sh.bytes, sh.classes = sh.writes || c.writes(), r.bytes, r.classes
	sh.scripts += min(c.script, 1)
	return callRef{r.round + group, len(sh.calls) - 1}
}

// handOver has every group do its share, on this goroutine if it is only one.
func (s *Session) handOver(r *run) {
	busy, last := 0, 0
	for g := r.round; g < len(r.shares); g++ {
		if r.shares[g].pending() {
			busy++
			last = g
		}
	}
	switch busy {
	case 0: // all commands were refused
	case 1:
		s.do(&r.shares[last])
	default:
		s.announce() // all at once, before each goes its own way
		s.sideBySide(r)
	}
}

// sideBySide has several groups do their shares at once. A panic of any of them
// comes out here, on the connection's own goroutine, where it ends no more
// than the connection.
func (s *Session) sideBySide(r *run) {
	var groups sync.WaitGroup
	faults := make(chan any, len(r.shares))
	var ctx context.Context
	answered := func() {}
	if len(r.steps) == 1 && needsAnyGroup(r.steps[0].spec) {
		var giveUp context.CancelFunc
		ctx, giveUp = context.WithCancel(s.requestContext())
		defer giveUp()
		answered = sync.OnceFunc(func() { time.AfterFunc(scriptWait, giveUp) })
	}
	for g := r.round; g < len(r.shares); g++ {
		sh := &r.shares[g]
		if !sh.pending() {
			continue
		}
		groups.Go(func() {
			defer func() {
				if fault := recover(); fault != nil {
					faults <- fault
				}
			}()
			sh.ctx = ctx
			if s.do(sh); sh.err == nil {
				answered()
			}
		})
	}
	groups.Wait()
	close(faults)
	for fault := range faults {
		panic(fault)
	}
}

// reset empties the run and lets go of what it referred to.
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
	r.writes, r.slow, r.bytes, r.classes, r.answered, r.gone = false, false, 0, 0, 0, false
}

// trimmed is a list made empty, without its room if that is large.
func trimmed[T any](list []T) []T {
	if cap(list) > keepCalls {
		return nil
	}
	return list[:0]
}
