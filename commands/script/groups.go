package script

import (
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script/lua"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// From feature version 3, a script that reaches a held key or a key of another group is undone, and
// its reply is a refusal. Its node runs it again after the hold, or in a store.Scratch with copies of
// the keys. A script cannot catch any of this, so it never goes on with only some of its calls done.

// checkKeys ends the script unless it may run a command here and now.
func (r *run) checkKeys(m *lua.Machine, spec *core.Spec, args []string) {
	switch why := r.foreign(spec, args); {
	case why == textAllGroups && !r.listsAcrossGroups():
		m.Abort(why)
	case why == textAllGroups:
		r.refuse(m, commands.Spans("ERR "+needsAllGroups(spec)+"; nothing was changed"))
	case why != "":
		r.refuse(m, commands.Spans("ERR "+why+" script: "+r.name+"; nothing was changed"))
	case r.tx.IsScratch() && cannotRunOnCopies(spec):
		m.Abort(needsAllGroups(spec))
	}
	if originals := r.tx.Originals(); originals != nil && spec.Flags&core.NotKeys == 0 {
		originals.Preload(r.tx, args, spec.Keys.In(args))
	}
	if refusal := commands.RefuseHeld(r.tx, spec, args); refusal.IsError() {
		r.refuse(m, refusal)
	}
}

// listsAcrossGroups reports whether KEYS, SCAN and DBSIZE work with several groups.
func (r *run) listsAcrossGroups() bool { return r.tx.FeatureVersion() >= features.V8 }

func cannotRunOnCopies(spec *core.Spec) bool {
	return spec.Flags&core.AllShards != 0 && !spec.Is(trait.ListsKeys) || spec.Name == "pubsub|numpat"
}

func needsAllGroups(spec *core.Spec) string {
	return textAllGroups + "; call '" + spec.Name + "' outside the script"
}

// checkReply is checkKeys for what only a handler finds out.
func (r *run) checkReply(m *lua.Machine, reply resp.Reply) {
	if _, held := commands.HeldName(reply); held {
		r.refuse(m, reply)
	}
	if commands.IsUnconfirmedLease(reply) {
		r.refuse(m, commands.Spans(reply.Str))
	}
}

func (r *run) refuse(m *lua.Machine, refusal resp.Reply) {
	r.refused = refusal
	m.Abort(refusal.Str)
}

// disguised changes a script's reply if its node would take it for a refusal, and run it again.
func disguised(tx *store.Tx, reply resp.Reply) resp.Reply {
	switch {
	case !commands.IsWrongGroup(reply):
	case reply.Str == commands.WrongGroup().Str && atLeastV2(tx):
		reply.Str += " (from a script)"
	case atLeastV3(tx):
		reply.Str = "ERR " + reply.Str
	}
	return reply
}

// keyStates give a Scratch the script or function that it runs. A script that EVAL has cached there
// is copied back.
var keyStates = []core.KeyState{
	{
		Name: "script", Kind: store.NeedsScript,
		Export: func(tx *store.Tx, sha string) string {
			if body, ok := known(tx.On(store.System), sha); ok {
				return "=" + body // which may be empty
			}
			return ""
		},
		Import: func(tx *store.Tx, sha, data string) {
			if tx.IsScratch() {
				keepForGood(tx.On(store.System), sha, data[1:])
			} else {
				keep(tx.On(store.System), sha, data[1:])
			}
		},
	},
	{Name: "function", Kind: store.NeedsFunction, Export: exportFunction, Import: importFunction},
	{
		Name: "script limits", Kind: store.NeedsSettings,
		Export: func(tx *store.Tx, _ string) string {
			text, _, _ := tx.On(store.System).Get(limitsKey)
			return text
		},
		Import: func(tx *store.Tx, _, text string) { tx.On(store.System).Set(limitsKey, text) },
	},
}

func exportFunction(tx *store.Tx, name string) string {
	system := tx.On(store.System)
	record, ok := field(system, namesKey, strings.ToLower(name))
	if !ok {
		return ""
	}
	library := decodeFunction(record).library
	text, _ := field(system, functionsKey, library)
	return string(core.EncodeCommand(nil, 0, []string{record, library, text}))
}

func importFunction(tx *store.Tx, name, data string) {
	if _, f, err := core.DecodeCommand([]byte(data)); err == nil {
		open(tx.On(store.System).MakeHash(namesKey)).Put(strings.ToLower(name), f[0])
		open(tx.On(store.System).MakeHash(functionsKey)).Put(f[1], f[2])
	}
}
