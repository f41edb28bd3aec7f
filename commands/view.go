package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// NoTouchViewName, as the first argument of a command for ViewEncoded, runs the rest
// without updating key usage.
const NoTouchViewName = logcmd.NoTouchView

// KeyVersion reads the version of a key for WATCH. It runs only in views, and is in no table.
var KeyVersion = &core.Spec{
	Name: logcmd.Version, Arity: 2, Flags: core.Read | core.Internal, Keys: core.OneKey,
	Data: func(tx *store.Tx, args []string) resp.Reply { return resp.Int(int64(tx.WatchVersion(args[1]))) },
}

// LimitViews gives each view the memory budget that budget returns, in bytes. It must be
// called before the first view.
func (e *Engine) LimitViews(budget func() int) { e.views.budget = budget }

func (e *Engine) beginView(now int64, seed uint64, db int) *store.Tx {
	tx := e.store.View(now).On(db)
	tx.Seed(seed)
	if e.views.budget != nil {
		tx.Cost().Budget = e.views.budget()
	}
	return tx
}

// ViewInTurn is View for a client's read. Only a few slow ones run at once, because each may build a
// large reply.
func (e *Engine) ViewInTurn(now int64, seed uint64, db int, spec *core.Spec, args []string) resp.Reply {
	views := e.Views(now, db)
	defer views.Unlock()
	return views.Run(seed, spec, args)
}

// ViewEncoded is View for commands from another node (EncodeCommand), internal ones
// included. The replies may alias cmds.
func (e *Engine) ViewEncoded(now int64, seed uint64, cmds [][]byte) ([]resp.Reply, error) {
	return new(e.Views(now, 0)).RunEncoded(seed, cmds)
}

// ViewConfirmed is ViewEncoded after a read index that has returned now; see Views.Confirmed.
func (e *Engine) ViewConfirmed(ctx context.Context, now int64, seed uint64, cmds [][]byte) ([]resp.Reply, error) {
	views := e.Views(now, 0)
	views.Confirmed(ctx)
	return views.RunEncoded(seed, cmds)
}

// RunEncoded is Run for the commands that Engine.ViewEncoded takes.
func (v *Views) RunEncoded(seed uint64, cmds [][]byte) ([]resp.Reply, error) {
	e := v.engine
	defer v.Unlock() // a read may panic
	replies := make([]resp.Reply, len(cmds))
	for i, cmd := range cmds {
		db, args, err := core.DecodeCommand(cmd)
		if err != nil {
			return nil, fmt.Errorf("commands: view: %w", err)
		}
		if len(args) >= 3 && args[0] == logcmd.CheckMark {
			replies[i] = e.checkMark(seed, args)
			continue
		}
		noTouch := len(args) > 1 && args[0] == NoTouchViewName
		if noTouch {
			args = args[1:]
		}
		spec := KeyVersion
		if len(args) != spec.Arity || args[0] != spec.Name {
			spec, replies[i] = e.table.resolve(args, features.Latest)
		}
		switch {
		case spec == nil:
			continue
		case spec.Flags&core.Write != 0 || spec.Data == nil:
			return nil, errors.New("commands: view: " + spec.Name + " is not a read")
		case noTouch:
			spec = WithoutTouch(spec)
		}
		v.db = db
		replies[i] = v.Run(core.Seed(seed, uint64(i)), spec, args)
		v.Unlock()
		if v.err != nil {
			return nil, v.err
		}
		if e.views.budget != nil && replies[i].Size() > budget.Shares*e.views.budget() { // it is sent in one piece
			replies[i] = errs.OverBudget
		}
	}
	return replies, nil
}

// FeatureVersion returns the feature version of the applied state.
func (e *Engine) FeatureVersion() int { return e.featureVersion() }

// Views runs the reads of one pipeline. Adjacent fast ones share one acquisition of the engine's lock,
// so the caller must call Unlock after a few of them, and before it does anything else with the engine.
type Views struct {
	engine *Engine
	now    int64
	db     int
	tx     *store.Tx // nil unless the lock is held

	snapshot *store.Tx // unless nil, the next read runs on it; see Snapshot

	brief  bool // see KeepBrief
	direct bool // see EncodeFor
	proto  resp.Proto

	// See Confirmed.
	ctx      context.Context
	until    int64 // the log time up to which deadlines count; 0: that of the last entry
	advanced bool  // the log has been asked to reach it
	err      error

	backlogReply *resp.Reply // see OnBacklog
	duringStop   int64       // store.DeadlineCheck.UntilDuringStop of the last overdue read
}

// Views returns Views at a log time, on a database.
func (e *Engine) Views(now int64, db int) Views { return Views{engine: e, now: now, db: db} }

// Select sets the database of the next reads.
func (v *Views) Select(db int) {
	if v.db = db; v.tx != nil {
		v.tx = v.tx.On(db)
	}
}

// EncodeFor lets the reads encode the elements of collections at once; see resp.Builder.Encode. Those of
// SCAN, and replies with one element for each argument, stay readable.
func (v *Views) EncodeFor(p resp.Proto) { v.direct, v.proto = true, p }

// KeepBrief is for a caller that others wait for. A read that would take long gets a reply for which
// ExceededRequestLimit is true, and none waits for its turn.
func (v *Views) KeepBrief() { v.brief = true }

// Run is Engine.ViewInTurn.
func (v *Views) Run(seed uint64, spec *core.Spec, args []string) resp.Reply {
	onSnapshot := v.snapshot != nil
	reply, overdue := v.try(seed, spec, args)
	if overdue && onSnapshot {
		v.err = cmp.Or(v.awaitExpiry(), ErrOverdue)
	} else if overdue {
		v.Unlock()
		return v.runAfterExpiry(seed, spec, args)
	}
	return reply
}

// try runs a read whose reply holds unless it is overdue, which means that it depends on a deadline that has passed.
func (v *Views) try(seed uint64, spec *core.Spec, args []string) (reply resp.Reply, overdue bool) {
	e := v.engine
	if spec.Flags&(core.Fast|core.Write) != core.Fast || spec.Data == nil || core.NeedsLimits(spec, args) || core.EventClass(e.wanted.Load())&core.MissEvents != 0 {
		v.Unlock()
		return v.takeTurn(seed, spec, args, tentative)
	}
	v.lock(seed)
	v.tx.DeadlineCheck().Begin(v.until)
	reply = viewIfServed(v.tx, spec, args)
	return reply, v.takeOverdue(v.tx)
}

func (v *Views) takeOverdue(tx *store.Tx) bool {
	overdue := tx.DeadlineCheck().TakeOverdue()
	if overdue {
		v.duringStop = tx.DeadlineCheck().UntilDuringStop()
	}
	return overdue
}

// lock prepares v.tx for a fast command.
func (v *Views) lock(seed uint64) {
	if v.tx == nil {
		v.engine.mu.RLock()
		v.tx = v.engine.beginView(v.now, seed, v.db)
	} else {
		v.tx.Seed(seed)
		*v.tx.Cost() = store.Cost{Budget: v.tx.Cost().Budget}
	}
}

// attempt says whether a read is repeated if it is overdue.
type attempt bool

const (
	tentative attempt = true
	final     attempt = false
)

func (v *Views) takeTurn(seed uint64, spec *core.Spec, args []string, kind attempt) (reply resp.Reply, overdue bool) {
	if spec.Flags&core.Fast == 0 && !v.brief {
		turns := v.engine.views.turns()
		turns <- struct{}{}
		defer func() { <-turns }()
	}
	return v.runAlone(seed, spec, args, kind)
}

// runAlone runs a read in a view of its own.
func (v *Views) runAlone(seed uint64, spec *core.Spec, args []string, kind attempt) (reply resp.Reply, overdue bool) {
	if spec.Flags&core.Write != 0 || spec.Data == nil {
		panic("commands: View of " + spec.Name + ", which is no read of data")
	}
	e := v.engine
	var missed []any
	defer func() { // without the lock
		if len(missed) > 0 && e.missed != nil {
			e.missed(missed)
		}
	}()
	tx := v.snapshot
	v.snapshot = nil
	if tx == nil {
		e.mu.RLock()
		tx = e.beginView(v.now, seed, v.db)
	}
	running, cost := &runningView{engine: e, tx: tx}, tx.Cost()
	defer running.end()
	if cost.Account.Monitor, cost.Brief, cost.Direct = running, v.brief, v.direct; spec.Name != ViewName { // which may be followed by HELLO
		cost.Proto = int8(v.proto)
	}
	wanted := e.wanted.Load()
	wantsMisses := core.EventClass(wanted)&core.MissEvents != 0
	if wantsMisses {
		tx.Want(wanted)
	}
	if kind == tentative {
		tx.DeadlineCheck().Begin(v.until)
	}
	reply = viewIfServed(tx, spec, args)
	overdue = kind == tentative && v.takeOverdue(tx)
	if wantsMisses && !overdue {
		missed = tx.Emitted()
	}
	return reply, overdue
}

// Unlock lets apply continue. It may be called at any time, and Run may follow.
func (v *Views) Unlock() {
	if v.tx != nil {
		v.tx.View().Release()
		v.tx = nil
		v.engine.mu.RUnlock()
	}
}

// OnMiss sets the callback for the keymiss events of views. It must be called before
// the first View. f may be called concurrently, and the events may alias the
// command's arguments.
func (e *Engine) OnMiss(f func(missed []any)) { e.missed = f }

// Inspect calls f with a view of the store at log time now. Apply waits meanwhile.
func (e *Engine) Inspect(now int64, f func(tx *store.Tx)) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	tx := e.store.View(now)
	f(tx)
	tx.View().Release()
}

// WithoutTouch returns a read command for Engine.View that leaves key usage alone.
func WithoutTouch(spec *core.Spec) *core.Spec {
	return &core.Spec{Name: spec.Name, Flags: spec.Flags | core.Internal, Traits: spec.Traits, Data: func(tx *store.Tx, args []string) resp.Reply {
		tx.SetNoTouch(true)
		return viewIfServed(tx, spec, args)
	}}
}

// WarmAtOnce is the number of keys that are prefetched together.
const WarmAtOnce = store.WarmAtOnce

// Warm prefetches the keys of a client's next reads, at most WarmAtOnce, into the CPU cache.
func (e *Engine) Warm(db int, keys []string) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	e.store.Warm(db, keys)
}

// lookAhead prefetches the keys of the next commands of an entry, on the database of the first.
func (e *Engine) lookAhead(cmds []core.Command) {
	if len(cmds) < 2 {
		return
	}
	var keys [WarmAtOnce]string
	n, on := 0, 0
	for _, c := range cmds[:min(len(cmds), WarmAtOnce)] {
		if at := likelyKey(c.Args); at < len(c.Args) && (n == 0 || c.DB == on) {
			keys[n], on = c.Args[at], c.DB
			n++
		}
	}
	e.store.Warm(on, keys[:n])
}

// likelyKey guesses the position of a command's first key. A wrong guess only wastes a lookup.
func likelyKey(args []string) int {
	switch {
	case len(args) == 0 || isInternal(args):
		return len(args)
	case core.IsScriptCommand(args[0]):
		return 3
	}
	return 1
}
