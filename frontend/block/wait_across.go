package block

import (
	"context"
	"sync"
	"time"

	"coordd/commands"
	blockstate "coordd/commands/state/block"
	"coordd/commands/trait"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// acrossWait watches a client's keys from its own node, because they are in several groups or are moving.
// It runs the command on one key at a time, so it cannot get two results. That keeps the escrow, and does not
// make the consumers of a queue take turns. A transaction runs what must see all keys at once.
type acrossWait struct {
	*client
	watcher *watcher
	touched map[*group]func() // releases WantTouched
	request string            // the ID of its ONCE request if it may run transactions, or ""

	first bool        // the command has not run yet
	last  bool        // it has had its attempt after the timeout
	poll  bool        // the next attempt must not wait for a key to change
	timer *time.Timer // for that
}

// watchKeys begins or resumes the client's acrossWait.
func (c *client) watchKeys() *acrossWait {
	resumes := c.across != nil
	if !resumes {
		c.across = newAcrossWait(c)
	}
	w := c.across
	c.b.touches.watch(w.watcher)
	if resumes && c.writes() { // a group has just refused it; for reads see blockstate.MaxKeptRead
		w.timer.Reset(rerouteAfter)
	} else {
		w.watcher.changed.Notify()
	}
	return w
}

func newAcrossWait(c *client) *acrossWait {
	w := &acrossWait{client: c, touched: map[*group]func(){}}
	w.watcher = &watcher{queues: blockstate.QueuesOf(c.b.table(), c.DB, c.Args), changed: wait.NewSignal()}
	w.timer = time.AfterFunc(rerouteAfter, w.watcher.changed.Notify)
	if once := commands.DecodeRequest(c.Args).Once; once != "" && c.Transact != nil {
		w.request = commands.DecodeOnce(once).ID()
		c.b.attempts.begin(w.request, w.watcher)
	}
	return w
}

// start leaves the command to the first check, since a pop from one key needs the sleeper.
func (w *acrossWait) start() Outcome {
	if refusal := w.checkOptions(); refusal.IsError() {
		return servedWith(refusal)
	}
	if !w.writes() {
		resolved, err := blockstate.Resolve(w.Spec, w.Args, w.lastID)
		if err != nil {
			return failedWith(err)
		}
		w.Args = resolved
	}
	w.first = true
	w.Queued()
	return Outcome{State: Empty}
}

// checkOptions returns the error of a pop with bad options, which would otherwise wait for its keys
// before it ran. On an empty keyspace a pop has no other errors.
func (w *acrossWait) checkOptions() resp.Reply {
	if !w.Spec.Is(trait.CountsKeys | trait.MovesElement) {
		return resp.Reply{}
	}
	run := commands.ScratchRun{Call: commands.Call{Args: w.command()}}
	empty := store.NewScratch(ring.SlotOf, func(store.Need) bool { return true })
	reply, _, _ := w.b.table().RunScratch(empty, run, func(*store.Tx) {})
	return reply
}

func (w *acrossWait) lastID(key string) (string, error) {
	top, err := w.Transact([]string{"XREVRANGE", key, "+", "-", "COUNT", "1"}, false)
	if err != nil || len(top.Elems) == 0 {
		return "0-0", err
	}
	return top.Elems[0].Elems[0].Str, nil
}

func (w *acrossWait) changed() <-chan struct{} { return w.watcher.changed }

func (w *acrossWait) check() Outcome {
	w.timer.Stop()
	if !w.first {
		w.sleeper.poll()
	}
	if w.last || !w.sleeper.mayServe() {
		return Outcome{State: Empty}
	}
	if w.request != "" && !w.b.attempts.isLatest(w.request, w.watcher) {
		return servedWith(blockstate.ErrSuperseded)
	}
	w.last = w.sleeper.ended == timedOut
	var o Outcome
	if g := w.soleGroup(); g != nil && !w.first {
		o = w.tryGroup(g)
	} else {
		o = w.tryKeys(w.b.node.Cluster.Map())
	}
	if w.first { // the groups do not report changes yet
		w.watcher.changed.Notify()
	} else if w.poll {
		w.timer.Reset(rerouteAfter)
	}
	w.first = false
	return o
}

// tryGroup returns Moved once a group serves all the keys, so that the client waits in its log.
func (w *acrossWait) tryGroup(g *group) Outcome {
	w.releaseTouched()
	w.poll = true
	switch state, reply := w.probeKeys(g, w.Args); {
	case state == keyReady && !w.writes():
		return servedWith(reply)
	case (state == keyUnknown || state == keyHeld) && !w.last:
		return Outcome{State: Empty}
	}
	return Outcome{State: Moved}
}

// tryKeys makes an attempt at keys in several groups.
func (w *acrossWait) tryKeys(m *shard.Map) Outcome {
	w.poll = commands.ClaimProbe(w.Spec, w.command()) != nil
	parts := splitByKey(w.Spec, w.Args)
	if !w.first { // a busy consumer is served at once, and never needs them
		w.wantTouched(m, parts)
	}
	w.Reread()
	if w.startsWithTransaction(m) {
		return w.transact(w.Args, w.last)
	}
	for from := 0; from < len(parts) && w.sleeper.mayServe(); {
		at, state, reply := w.find(m, parts, from)
		if state == keyEmpty {
			break
		}
		if state == keyReady && !w.writes() {
			return servedWith(reply)
		}
		g := w.b.groupOf(m, parts[at])
		if w.Transact != nil && (g == nil || w.needsAllKeys(state)) {
			return w.transact(w.Args, w.last)
		}
		if o := w.pop(g, parts[at], state); o.State == Served || o.State == Failed {
			return o
		}
		from = at + 1
	}
	if w.request != "" && !w.first && w.requestState(m) == requestTaken { // another attempt may have the reply
		return w.transact(w.Args, false)
	}
	return Outcome{State: Empty}
}

// startsWithTransaction reports whether the attempt must run on all keys, whatever they have.
func (w *acrossWait) startsWithTransaction(m *shard.Map) bool {
	switch {
	case w.first && w.Spec.Is(trait.ReadsStreams): // it replies with the entries of all
		return true
	case w.request == "":
		return false
	case w.last: // ONCE records the timeout
		return true
	}
	return w.first && w.requestState(m) != requestNew
}

// needsAllKeys reports whether the command cannot run on just a key that is in some state.
func (w *acrossWait) needsAllKeys(state keyState) bool {
	if w.request == "" {
		return state == keyWrongType || state == keyHeld
	}
	return state == keyWrongType || w.Spec.Is(trait.ReadsStreams)
}

// pop runs the command on one key. g is nil if that takes several groups.
func (w *acrossWait) pop(g *group, part []string, state keyState) Outcome {
	switch {
	case w.request != "":
		return w.transact(part, false)
	case state == keyHeld:
		return Outcome{State: Empty}
	case g == nil: // BLMOVE, for a client that sees Redis Cluster
		return servedWith(resp.Error("CROSSSLOT Keys in request don't hash to the same slot"))
	}
	attempt, o := w.enroll(g, part)
	defer attempt.stop()
	if o.State != Empty {
		return o
	}
	w.b.timeOut(attempt.enrollment)
	w.sleeper.sleep(attempt.changed())
	return attempt.check()
}

// enroll queues the client for one key. In the first attempt it takes an element at once, as it would with
// all its keys in one group. Later it needs the escrow, since it may have disconnected.
func (w *acrossWait) enroll(g *group, part []string) (*logWait, Outcome) {
	w.sleeper.poll()
	if !w.first || w.sleeper.ended != notEnded {
		return w.rejoin(g, part), Outcome{State: Empty}
	}
	onKey := *w.client
	onKey.Args = part
	attempt := &logWait{client: &onKey, group: g}
	return attempt, attempt.start()
}

// find returns the first of parts, from one on, whose key has something or is held, or else keyEmpty. In the
// first attempt that includes a key of another type. A pop looks at the earlier keys again after it has found
// one, so that it does not prefer a later key to one that was filled before, or by the same transaction.
func (w *acrossWait) find(m *shard.Map, parts [][]string, from int) (at int, state keyState, reply resp.Reply) {
	at, state, reply = w.scan(m, parts, from)
	hasReply := state == keyReady && !w.writes()
	if state == keyEmpty || hasReply {
		return at, state, reply
	}
	if earlier, state, reply := w.scan(m, parts[:at], from); state != keyEmpty {
		return earlier, state, reply
	}
	return at, state, reply
}

// scanWidth is how many keys of a pop are probed at once, so that they share a round trip.
const scanWidth = 32

// scan is one pass of find. It does not wait for the keys behind the one that it returns.
func (w *acrossWait) scan(m *shard.Map, parts [][]string, from int) (int, keyState, resp.Reply) {
	type result struct {
		state keyState
		reply resp.Reply
	}
	width := scanWidth
	if !w.writes() { // a probe is the read itself
		width = 1
	}
	var probes []chan result // of the parts from i on
	for i := from; i < len(parts); i++ {
		for next := i + len(probes); next < min(i+width, len(parts)); next++ {
			probe, g := make(chan result, 1), w.home(m, parts[next])
			probes = append(probes, probe)
			go func() { // ends within the request timeout
				state, reply := w.probeKeys(g, parts[next])
				probe <- result{state, reply}
			}()
		}
		found := <-probes[0]
		probes = probes[1:]
		if found.state == keyUnknown || found.state == keyHeld {
			w.poll = true
		}
		fails := found.state == keyWrongType && w.first
		if found.state == keyReady || found.state == keyHeld || fails {
			return i, found.state, found.reply
		}
	}
	return 0, keyEmpty, resp.Reply{}
}

// requestState is the state of a ONCE request.
type requestState uint8

const (
	requestNew     requestState = iota
	requestTaken                // it has a record, or another attempt is under way
	requestUnknown              // its group cannot answer
)

func (w *acrossWait) requestState(m *shard.Map) requestState {
	once := commands.DecodeRequest(w.Args).Once
	reply, err := w.b.group(m.Owner(commands.DecodeOnce(once).Slot)).query(0, blockstate.Untried(once))
	switch {
	case err != nil:
		w.poll = true
		return requestUnknown
	case reply.Int == 1:
		return requestNew
	}
	return requestTaken
}

// transact runs the command, or its form for one key, as a transaction.
func (w *acrossWait) transact(args []string, last bool) Outcome {
	reply, err := w.Transact(commands.DecodeRequest(args).Leased, last)
	switch {
	case err != nil:
		return failedWith(err)
	case blockstate.IsEmpty(reply) || commands.IsWrongGroup(reply):
		return Outcome{State: Empty}
	}
	return servedWith(reply)
}

func (w *acrossWait) home(m *shard.Map, args []string) *group {
	return w.b.group(m.Owner(blockstate.HomeSlot(w.b.table(), args)))
}

// confirmTouchedWithin bounds the wait for a group in wantTouched, so that one that is down does not
// delay a client by a further request timeout.
const confirmTouchedWithin = time.Second

// wantTouched makes the groups of some parts report the keys that change from now on. Until all have
// confirmed that, the client polls.
func (w *acrossWait) wantTouched(m *shard.Map, parts [][]string) {
	var added []*group
	for _, part := range parts {
		if g := w.home(m, part); w.touched[g] == nil {
			w.touched[g] = g.WantTouched()
			added = append(added, g)
		}
	}
	if len(added) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(w.b.ctx, confirmTouchedWithin)
	defer cancel()
	errs := make([]error, len(added))
	var confirming sync.WaitGroup
	for i, g := range added {
		confirming.Go(func() { _, errs[i] = g.ReadIndex(ctx) })
	}
	confirming.Wait()
	for i, g := range added {
		if errs[i] != nil {
			w.touched[g]()
			delete(w.touched, g)
			w.poll = true
		}
	}
}

func (w *acrossWait) releaseTouched() {
	for _, release := range w.touched {
		release()
	}
	clear(w.touched)
}

// stop also precedes a wait in the log, for which the clients behind this one must not wait.
func (w *acrossWait) stop() {
	w.timer.Stop()
	w.releaseTouched()
	w.b.touches.stop(w.watcher)
}

// close follows the client's last stop.
func (w *acrossWait) close() {
	if w.request != "" {
		w.b.attempts.end(w.request, w.watcher)
	}
}
