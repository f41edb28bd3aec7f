package script

import (
	"fmt"
	"strings"
	"sync"

	"coordd/commands"
	"coordd/commands/script/lua"
	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// run is one program at work.
type run struct {
	*host
	m        *lua.Machine // nil after a fault of the interpreter
	args     []string     // reused for the commands that it calls
	tx       *store.Tx    // of the database that is selected
	limits   lua.Limits
	used     lua.Limits // once it is over
	refunded int        // steps; see budget.RefundSteps
	name     string     // of the script or function, for errors
	readOnly bool
	observed bool     // the Observer is told of its calls
	full     bool     // memory was short when it came: it may not begin to make it grow
	resp3    bool     // replies come as RESP3 has them
	group    int      // whose keys it may use; noGroup: none
	keys     []string // that it declares
	library  *loading // whose text is being run, if that is so
	// inCommand is set while a command of the table is at work.
	inCommand bool
	wrote     bool       // it has called a write command
	stored    int        // bytes by which it has made the data grow
	refusal   lua.Value  // the last error of a command that exceeded a limit of coordd
	lastError *lua.Table // of the last failed call, if it has not been counted
	reads     reads
	refused   resp.Reply // see refuse

	undeclared undeclared
	account    account
}

// newRun returns a run with a machine, usually those of an earlier script. release should follow.
func (h *host) newRun(tx *store.Tx, limits lua.Limits) *run {
	r, ok := h.runsAt(tx).Get().(*run)
	if !ok {
		r = &run{host: h, m: newMachine(apiVersionAt(tx))}
		r.m.Host, r.m.Rand = r, func() int { return r.tx.Intn(1 << 31) }
		r.m.RefundedSteps = func() int { return r.refunded }
		r.m.Recycle()
	}
	r.tx, r.limits = tx, limits
	return r
}

// runFor is newRun for a client's script or function.
func (h *host) runFor(tx *store.Tx, name string, f flags, keys []string, readOnly bool) *run {
	r := h.newRun(tx, limitsAt(tx))
	r.name, r.keys, r.group = name, keys, h.groupOf(tx, keys)
	r.readOnly, r.full = readOnly || f.noWrites, tx.Full() && !f.allowOOM
	r.observed = h.observes(tx)
	return r
}

func (h *host) runsAt(tx *store.Tx) *sync.Pool { return &h.runs[apiVersionAt(tx)] }

// release ends the use of a run, and of all Lua values that it has made.
func (r *run) release() {
	const keepArgs = 64
	if r.m == nil {
		return
	}
	if r.m.Recycle(); cap(r.args) > keepArgs {
		r.args = nil
	}
	clear(r.args)
	pool := r.runsAt(r.tx)
	*r = run{host: r.host, m: r.m, args: r.args}
	pool.Put(r)
}

// noGroup is the group, below feature version 3, of a script that declares no keys, where
// there are several: it may run in any of them, and no key is owned by it.
const noGroup = -1

// groupOf is the group of the keys that a script declares. They are of one
// group: the session has seen to that.
func (h *host) groupOf(tx *store.Tx, keys []string) int {
	switch {
	case h.servesAll(tx):
		return 0
	case len(keys) == 0 && atLeastV3(tx):
		return tx.Slots().Group()
	case len(keys) == 0:
		return noGroup
	}
	return h.Owner(ring.SlotOf(keys[0]))
}

// servesAll reports whether every key belongs to the group of tx.
func (h *host) servesAll(tx *store.Tx) bool {
	if _, restricted := tx.Slots().Served(); restricted {
		return tx.Slots().ServesAll()
	}
	return tx.IsScratch() || h.Groups() == 1
}

// owns reports whether the script may use the keys of a slot.
func (r *run) owns(slot uint16) bool {
	if served, restricted := r.tx.Slots().Served(); restricted {
		return r.group != noGroup && served.Has(slot)
	}
	return r.Owner(slot) == r.group
}

var keysGlobal, argvGlobal = lua.NewField("KEYS"), lua.NewField("ARGV")

// script runs a script with its globals KEYS and ARGV.
func (r *run) script(s *script, keys, args []string) resp.Reply {
	return r.with(func(m *lua.Machine) lua.Value {
		m.SetField(m.Globals, keysGlobal, array(m, keys))
		m.SetField(m.Globals, argvGlobal, array(m, args))
		return first(m.Call(m.Load(s.program)))
	})
}

// with runs f on a machine and makes a reply of what it returns, or of its
// error. If it exceeds a limit, its writes are undone. It releases the run.
func (r *run) with(f func(m *lua.Machine) lua.Value) resp.Reply {
	before, kept := *r.tx.Cost(), false
	r.account = openAccount(r.tx, r.limits)
	reply := commands.RunUndoable(r.tx, func() (resp.Reply, bool) {
		reply, undo := r.attempt(f)
		kept = !undo
		if undo {
			reply.Int = int64(r.workIfUndone()) // only the reply reaches a pass that skips the script
		}
		return reply, undo
	})
	if kept {
		r.emitReads()
	}
	// Only some replicas run a script that is undone in the pass that counts.
	cost, called := r.tx.Cost(), r.account.close(kept)
	if kept {
		cost.Work = before.Work + max(r.used.Steps, called)
	} else {
		cost.Work = before.Work + int(reply.Int)
		reply.Int = 0
	}
	if kept && cost.Budget > 0 { // what the script has removed again does not count
		cost.Grown = before.Grown + max(r.stored, 0)
	}
	r.release()
	return reply
}

// workIfUndone returns the steps by which an undone script makes others yield. A refusal is ordinary, and at
// the price of the limit an entry would defer all scripts behind it.
func (r *run) workIfUndone() int {
	const (
		undoSteps = 500_000
		// Removals are refunded because they cannot be repeated, but after an undo they can.
		removalSteps = 1000
	)
	if !r.refused.IsError() || r.tx.FeatureVersion() < features.V6 {
		return r.limits.Steps
	}
	account := r.tx.Account()
	return undoSteps + max(r.used.Steps, account.Steps) + removalSteps*account.Refunds.Removed
}

func (r *run) attempt(f func(m *lua.Machine) lua.Value) (reply resp.Reply, undo bool) {
	defer r.countLastError()
	defer r.reportUndeclared()
	err := r.on(func(m *lua.Machine) { reply = r.toReply(m, f(m), 0) })
	if err == nil {
		return disguised(r.tx, reply), false
	}
	if r.refused.IsError() {
		return r.refused, r.wrote
	}
	if raised, ok := err.Value.(*lua.Table); ok {
		r.repliesWith(raised, 0)
	}
	err.Limit = err.Limit || r.refusal != nil && err.Value == r.refusal
	if reply = r.failure(err); atLeastV3(r.tx) {
		reply = disguised(r.tx, reply)
	}
	return reply, err.Limit && r.wrote
}

// on runs f on the machine, which is empty before and after.
func (r *run) on(f func(m *lua.Machine)) (err *lua.Error) {
	if !r.tx.IsWriter() { // views run side by side: their memory must not add up
		select {
		case r.views <- struct{}{}:
		default:
			r.tx.Account().ExpectSlow()
			r.views <- struct{}{}
		}
		defer func() { <-r.views }()
	}
	m := r.m
	defer r.survive(m, &err)
	r.begin(m)
	err = m.Protect(func() { f(m) })
	r.end(m)
	return err
}

// survive makes an error of a fault in the interpreter: the program would meet
// it on every node, and after every restart. A fault in a command is none of the
// program's, and stops the node as always.
func (r *run) survive(m *lua.Machine, err **lua.Error) {
	fault := recover()
	if fault == nil {
		return
	}
	if r.inCommand {
		panic(fault)
	}
	r.m, *err = nil, &lua.Error{Value: "the script met a fault of the interpreter", Source: "=?", Line: -1, Limit: true}
	defer func() {
		if recover() != nil {
			return // what is left of the machine is left to the garbage collector
		}
	}()
	m.Reset(lua.Limits{})
}

func (r *run) begin(m *lua.Machine) {
	m.V2 = atLeastV2(r.tx)
	m.V9 = r.tx.FeatureVersion() >= features.V9
	m.Reset(r.limits)
	if monitor := r.tx.Account().Monitor; monitor != nil && !r.tx.IsWriter() {
		m.After(budget.SlowSteps, monitor.Slow)
	}
}

func (r *run) end(m *lua.Machine) {
	r.used = m.Used()
	m.SetField(m.Globals, keysGlobal, nil)
	m.SetField(m.Globals, argvGlobal, nil)
	m.Reset(lua.Limits{})
}

// failure is the reply to a program that has stopped with an error.
func (r *run) failure(e *lua.Error) resp.Reply {
	text, _, _ := strings.Cut(errorText(e.Value), "\x00") // which ends there, in Redis
	if e.Limit && atLeastV2(r.tx) {
		text += limitAdvice(e)
	}
	return failure(fmt.Sprintf("%s script: %s, on %s:%d.", text, r.name, e.Source, e.Line))
}

// errorText is the text of an error value: that in "err" of a table, as
// commands raise them, or the value as a text.
func errorText(v lua.Value) string {
	switch v := v.(type) {
	case *lua.Table:
		if s, ok := lua.ToString(v.Get("err")); ok {
			return s
		}
		return "ERR unknown error"
	case nil:
		return "ERR nil"
	case bool:
		return fmt.Sprintf("ERR %t", v)
	}
	if s, ok := lua.ToString(v); ok {
		return "ERR " + s
	}
	return "ERR " + lua.TypeName(v)
}

func array(m *lua.Machine, values []string) *lua.Table {
	t := m.NewList(len(values))
	for i, v := range values {
		m.SetInt(t, i+1, v)
	}
	return t
}

func first(values []lua.Value) lua.Value {
	if len(values) == 0 {
		return nil
	}
	return values[0]
}
