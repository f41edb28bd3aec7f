package commands

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/glob"
	"coordd/commands/internal/rollback"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// FromName is the internal command "coordd.from origin command arg...". Every node runs
// a script, but only the process named by origin reports its calls.
const FromName = logcmd.From

// MarkScripts wraps those encoded commands that run scripts in FromName. Their group must
// be at feature version 2 or later.
func MarkScripts(cmds [][]byte, origin string) {
	for i, cmd := range cmds {
		if _, args, err := core.DecodeCommand(cmd); err == nil && core.MayRunScript(args) {
			cmds[i] = core.WithOrigin(cmd, origin)
		}
	}
}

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
	if j := rollback.Of(tx); j != nil && tx.FeatureVersion() >= features.V2 {
		return j.Run(tx, script)
	}
	reply, _ := script()
	return reply
}

// IsLimitError reports whether a command was refused by a limit that Redis does not have.
func IsLimitError(reply resp.Reply) bool {
	return reply.IsError() && (reply.Str == errs.ManyCombined.Str || reply.Str == errs.ManyReplies.Str || core.IsLimitError(reply) || glob.IsExhausted(reply))
}

// KeepCommands promises that the caller of Apply never changes its commands afterwards, which saves a
// copy of those near scripts. It must be called before the first entry.
func (e *Engine) KeepCommands() { e.journal.Immutable = true }

// LimitUndoLog lowers the bytes of recent entries that the engine keeps in order to undo a request. Results
// do not depend on it. It does not block.
func (e *Engine) LimitUndoLog(bytes int64) { e.journal.Limit(bytes) }

// applyJournaled applies an entry so that its requests can be undone.
func (e *Engine) applyJournaled(index uint64, now int64, cmds [][]byte) (replies [][]byte, done Effects) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.applier.decode(index, cmds)
	e.journal.Apply(rollback.Entry{Index: index, Now: now, Commands: cmds}, e.applier.mayUndo, func(entry rollback.Entry) {
		replies, done = e.applier.apply(entry.Index, entry.Now, entry.Commands)
	})
	e.writes.note(&done, e.applier.root.HiddenTouched())
	if e.applier.used.work >= core.EntryWork { // too slow to be applied again
		e.journal.Reset()
	}
	return replies, done
}

// storeChanged must be called, with mu held, when anything but Apply changes the store.
func (e *Engine) storeChanged() {
	e.journal.Reset()
	e.version.Store(int64(e.store.FeatureVersion()))
}

// The internal reads with which a node copies a script to a group that missed its SCRIPT LOAD.
// Each takes a digest.
const (
	// ScriptKnownName replies 1 if EVALSHA would find the script, or else 0.
	ScriptKnownName = logcmd.ScriptKnown
	// ScriptSourceName replies with the source, or null.
	ScriptSourceName = logcmd.ScriptSource
)

// ScriptReads is an effect: the keys that a signed script (By) has passed to read-only commands.
// Client-side caching tracks those, whether or not the script declares them.
type ScriptReads struct {
	Author   string
	Keys     []string
	Overflow bool // there were more than Keys can hold
}

// EffectName names the effect for nodes without a replica.
func (ScriptReads) EffectName() string { return "script.reads" }

// AppendBinary implements encoding.BinaryAppender.
func (r ScriptReads) AppendBinary(b []byte) ([]byte, error) {
	overflow := ""
	if r.Overflow {
		overflow = "1"
	}
	return core.EncodeCommand(b, 0, append([]string{r.Author, overflow}, r.Keys...)), nil
}

// DecodeScriptReads is the inverse of ScriptReads.AppendBinary.
func DecodeScriptReads(b []byte) (any, error) {
	_, fields, err := core.DecodeCommand(slices.Clone(b))
	if err != nil || len(fields) < 2 {
		return nil, errors.New("commands: malformed script.reads effect")
	}
	return ScriptReads{Author: fields[0], Overflow: fields[1] != "", Keys: fields[2:]}, nil
}

// WithScriptReads returns a variant of a read that is signed by author, and calls report for
// each of its scripts before anything else can change the keys.
func WithScriptReads(spec *core.Spec, author string, report func(ScriptReads)) *core.Spec {
	return &core.Spec{Name: spec.Name, Flags: spec.Flags | core.Internal, Traits: spec.Traits, Data: func(tx *store.Tx, args []string) resp.Reply {
		tx.By(author)
		reply := viewIfServed(tx, spec, args)
		for _, effect := range tx.Emitted() {
			if reads, ok := effect.(ScriptReads); ok {
				reads.Overflow = reads.Overflow || tx.View().Detached() // the keys may have changed since
				report(reads)
			}
		}
		return reply
	}}
}
