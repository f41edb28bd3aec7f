package session

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/commands"
	"coordd/commands/session/internal/caching"
	"coordd/commands/session/internal/ordering"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/scripts"
	"coordd/commands/shard"
	"coordd/commands/trait"
	"coordd/internal/runaway"
	"coordd/resp"
)

// largeReply is the memory in bytes from which replies are counted in the node's reply memory,
// and after which a chunk of reads ends.
const largeReply = 64 << 10

// Replies to commands that were not executed.
const (
	noReplyMemory = "OOM large replies to other clients use all of 'request-max-memory'; this command was not run"
	scriptKilled  = "ERR Script killed by user with SCRIPT KILL or FUNCTION KILL before it started; nothing was changed"
	scriptsBusy   = "BUSY the script was held back behind others that exceeded script-max-steps or script-max-memory; nothing was changed"
)

// executor runs a connection's shares on their groups. It knows nothing of steps and replies to
// the client. A share runs in chunks, each after the client has been sent the replies before it.
// That backpressure bounds the memory of a pipeline, however large its replies are.
type executor struct {
	*connection
	backend *backend
	router  *routing.Router
	reads   *caching.Reads
	turn    *ordering.Turn

	runaway  runaway.Conn
	loop     closedLoop
	messages shard.MessageOrder
}

// requestContext ends after the request timeout.
func (x *executor) requestContext() context.Context { return x.backend.requests.begin(x.loop.on()) }

func (x *executor) contextOf(sh *share) context.Context {
	if sh.ctx != nil {
		return sh.ctx
	}
	return x.requestContext()
}

// start runs the first chunk of each pending share, on this goroutine if there is only one.
// With bestEffort, the other groups get little time once one has answered.
func (x *executor) start(shares []share, bestEffort bool) {
	busy, last := 0, 0
	for g := range shares {
		if shares[g].pending() {
			busy, last = busy+1, g
		}
	}
	if busy == 1 {
		x.do(&shares[last])
	} else if busy > 1 {
		x.reads.Announce() // or the goroutines would race for it
		x.startParallel(shares, bestEffort)
	}
}

// startParallel raises the panic of any share on the connection's goroutine, where it ends only
// the connection.
func (x *executor) startParallel(shares []share, bestEffort bool) {
	var groups sync.WaitGroup
	faults := make(chan any, len(shares))
	var ctx context.Context
	answered := func() {}
	if bestEffort {
		var giveUp context.CancelFunc
		ctx, giveUp = context.WithCancel(x.requestContext())
		defer giveUp()
		answered = sync.OnceFunc(func() { time.AfterFunc(scripts.Wait, giveUp) })
	}
	for g := range shares {
		sh := &shares[g]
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
			if x.do(sh); sh.err == nil {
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

// do runs the next chunk of a share.
func (x *executor) do(sh *share) {
	if g := x.router.Cluster.Group(sh.group); sh.writes {
		x.propose(g, sh)
	} else {
		x.read(g, sh)
	}
}

// resume replaces a share's chunk, which has been answered, by the next one. gone says that the
// client has disconnected.
func (x *executor) resume(sh *share, gone bool) {
	rest := sh.rest()
	if x.nextChunk(sh); sh.writes {
		sh.confirmed, sh.asked = false, false
	}
	sh.writes = rest[0].writes() || sh.writes && sh.outcome&commands.StoppedAtRead == 0
	if gone && !slices.ContainsFunc(rest, call.writes) {
		sh.err = x.node.Unavailable
		return
	}
	if needs := sh.needs; needs > 0 {
		if sh.needs = 0; !x.replies.Wait(x.requestContext(), needs) {
			sh.refuseNext(noReplyMemory)
			return
		}
		defer x.replies.Release(needs)
	}
	x.do(sh)
}

// nextChunk drops a share's chunk, which has been answered.
func (x *executor) nextChunk(sh *share) {
	x.replies.Release(sh.held)
	from := len(sh.calls) - len(sh.rest())
	clear(sh.views)
	clear(sh.replies)
	sh.from, sh.views, sh.replies, sh.held, sh.resumed = from, sh.views[:0], sh.replies[:0], 0, true
}

// hold counts the memory of a chunk that cannot be made again.
func (x *executor) hold(sh *share, bytes int) {
	if bytes >= largeReply {
		x.replies.Force(bytes)
		sh.held += bytes
	}
}

// provideScripts gives a group the scripts that calls run by digest and other groups have.
func (x *executor) provideScripts(g shard.Group, sh *share, calls []call) error {
	if x.router.Sole || sh.scripts == 0 {
		return nil
	}
	digests := x.digests(calls)
	var known func(digest string) bool
	if e := g.Engine(); e != nil && sh.confirmed {
		spec := x.node.Table.Lookup(commands.ScriptKnownName)
		known = func(digest string) bool { return e.View(sh.now, 0, 0, spec, []string{spec.Name, digest}).Int == 1 }
	}
	if len(digests) > 0 && x.backend.scripts.Provide(x.contextOf(sh), x.router, sh.group, digests, known) != nil {
		return x.node.Unavailable // nothing of the share itself has been proposed
	}
	return nil
}

// digests returns those of the scripts that calls run by digest.
func (x *executor) digests(calls []call) (digests []string) {
	for _, c := range calls {
		if c.script > 0 {
			digests = scripts.AppendDigests(digests, x.node.Table, c.args)
		}
	}
	return digests
}

// beginScripts registers a share's scripts for SCRIPT KILL, or returns nil if it has none.
func (x *executor) beginScripts(sh *share) *runaway.Request {
	if sh.scripts == 0 {
		return nil
	}
	waiting := 0
	for _, c := range sh.rest() {
		waiting += min(c.script, 1)
	}
	return x.node.Runaways.Begin(&x.runaway, waiting, sh.calls[len(sh.calls)-1].number)
}

// isHeld reports whether a call runs a script that is held back as a runaway.
func (x *executor) isHeld(c call) bool {
	return c.script > 0 && x.node.Runaways.Holds(&x.runaway, c.scriptName())
}

// admitScripts returns those of calls that may run now: up to the first script that is held
// back as a runaway, or that one alone once it is its turn. If there are none, it has answered.
// endScripts must follow.
func (x *executor) admitScripts(sh *share, calls []call) ([]call, *runaway.Request) {
	if sh.scripts == 0 {
		return calls, nil
	}
	request, held := x.beginScripts(sh), slices.IndexFunc(calls, x.isHeld)
	switch {
	case held < 0:
		return calls, request
	case held > 0:
		return calls[:held], request
	}
	if refusal := x.awaitScriptTurn(x.contextOf(sh), request, calls[0]); refusal != "" {
		sh.refuseNext(refusal)
		request.End()
		return nil, nil
	}
	return calls[:1], request
}

// awaitScriptTurn waits until a script that is held back may run, or returns why it will not.
func (x *executor) awaitScriptTurn(ctx context.Context, request *runaway.Request, c call) (refusal string) {
	x.turn.ProposalQueued() // other connections must not wait for this one
	switch err := request.AwaitTurn(ctx, c.scriptName(), c.number); {
	case err == nil:
		return ""
	case errors.Is(err, runaway.ErrKilled):
		return scriptKilled
	}
	return scriptsBusy
}

// endScripts reports how the scripts of the share's chunk have ended.
func (sh *share) endScripts(request *runaway.Request) {
	if request == nil {
		return
	}
	defer request.End()
	for i, c := range sh.calls[sh.from:][:len(sh.replies)+len(sh.views)] {
		switch {
		case c.script == 0:
		case sh.writes && commands.ExceededScriptLimitWire(sh.replies[i]), !sh.writes && commands.ExceededScriptLimit(sh.views[i]):
			request.Failed(c.scriptName())
		case sh.writes && commands.IsWrongGroupWire(sh.replies[i]), !sh.writes && commands.IsWrongGroup(sh.views[i]): // it will run again
		default:
			request.Succeeded(c.scriptName())
		}
	}
}

// scriptName is the text, digest or function of a call's script. A transaction's scripts share
// their limit, so they are named together, and one that others use too is not blamed.
func (c call) scriptName() string {
	if c.spec.Is(trait.Script) {
		return c.args[c.script]
	}
	var names []string
	for rest, next := c.args, c.script; next > 0; next = commands.ScriptPosition(c.spec, rest) {
		rest = rest[next:]
		names = append(names, rest[0])
	}
	return strings.Join(names, "\n")
}

func parseLogReply(wire []byte) resp.Reply {
	reply, _, err := resp.ParseDeep(wire)
	if err != nil {
		panic("session: a reply of the log does not parse: " + err.Error())
	}
	return reply
}
