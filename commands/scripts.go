package commands

import (
	"bytes"
	"slices"
	"strings"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/commands/internal/glob"
	"coordd/commands/internal/rollback"
	"coordd/resp"
	"coordd/store"
)

// FromName is the internal command "coordd.from origin command arg...". Every node runs
// a script, but only the process named by origin reports its calls.
const FromName = core.FromName

// MarkScripts wraps those encoded commands that run scripts in FromName. Their group must
// be at feature version 2 or later.
func MarkScripts(cmds [][]byte, origin string) {
	for i, cmd := range cmds {
		if _, args, err := core.DecodeCommand(cmd); err == nil && core.MayRunScript(args) {
			cmds[i] = core.WithOrigin(cmd, origin)
		}
	}
}

// ScriptPosition returns where a command, or one that it wraps, has the text, digest or
// function name of a script, or 0.
func ScriptPosition(spec *Spec, args []string) int { return core.ScriptPosition(spec, args) }

// ScriptLimitPrefix is in the error of a script that exceeded script-max-steps or script-max-memory.
const ScriptLimitPrefix = " (script-max-"

// ExceededScriptLimit reports whether a reply is such an error, or a transaction's with one.
func ExceededScriptLimit(reply resp.Reply) bool {
	exceeded := func(r resp.Reply) bool { return r.IsError() && strings.Contains(r.Str, ScriptLimitPrefix) }
	return exceeded(reply) || slices.ContainsFunc(reply.Elems, exceeded)
}

// ExceededScriptLimitWire is ExceededScriptLimit for a reply from the log.
func ExceededScriptLimitWire(wire []byte) bool {
	if !bytes.Contains(wire, []byte(ScriptLimitPrefix)) {
		return false
	}
	reply, _, _ := resp.ParseDeep(wire)
	return ExceededScriptLimit(reply)
}

// RunFrom implements FromName.
func (t *Table) RunFrom(tx *store.Tx, args []string) resp.Reply {
	if j := rollback.Of(tx); j != nil {
		j.Origin = args[1]
		defer func() { j.Origin = "" }()
	}
	return t.Run(tx, args[2:])
}

// SentBy reports whether the running script was sent to the process named by origin.
// That is always so in a view.
func SentBy(tx *store.Tx, origin string) bool {
	j := rollback.Of(tx)
	return j == nil || j.Origin == origin
}

// Replaying reports whether the running command is part of undoing a script. The node
// must then not log, count or otherwise act on it.
func Replaying(tx *store.Tx) bool {
	j := rollback.Of(tx)
	return j != nil && j.Replaying()
}

// RunUndoable runs a script and returns its reply. From feature version 2 on, an Engine
// discards the script's writes and effects if it returns undo.
func RunUndoable(tx *store.Tx, script func() (reply resp.Reply, undo bool)) resp.Reply {
	if j := rollback.Of(tx); j != nil && tx.FeatureVersion() >= store.FeatureV2 {
		return j.Run(tx, script)
	}
	reply, _ := script()
	return reply
}

// IsLimitError reports whether a command was refused by a limit that Redis does not have.
func IsLimitError(reply resp.Reply) bool {
	return reply.IsError() && (reply.Str == errs.ManyCombined.Str || reply.Str == errs.ManyReplies.Str || reply.Str == errs.OverBudget.Str || glob.IsExhausted(reply))
}

// KeepCommands promises that the caller of Apply never changes its commands afterwards, which saves a
// copy of those near scripts. It must be called before the first entry.
func (e *Engine) KeepCommands() { e.journal.Immutable = true }

// applyJournaled applies an entry so that its scripts can be undone.
func (e *Engine) applyJournaled(index uint64, now int64, cmds [][]byte) (replies [][]byte, done Effects) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.applier.decode(index, cmds)
	e.journal.Apply(rollback.Entry{Index: index, Now: now, Commands: cmds}, e.applier.mayRunScript, func(entry rollback.Entry) {
		replies, done = e.applier.apply(entry.Index, entry.Now, entry.Commands)
	})
	return replies, done
}

// storeChanged must be called, with mu held, when anything but Apply changes the store.
func (e *Engine) storeChanged() {
	e.journal.Reset()
	e.version.Store(int64(e.store.FeatureVersion()))
}
