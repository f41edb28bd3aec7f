package script

import (
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Observer is told of the commands called by the scripts of this node's clients. Its
// methods run during apply, must not block and must not keep the arguments.
type Observer interface {
	// Origin identifies this process in the commands that it proposes.
	Origin() string
	// ScriptCalled reports a command that ran.
	ScriptCalled(db int, spec *core.Spec, args []string, failed bool)
	// Rejected reports a command that was not allowed to run.
	Rejected(spec *core.Spec)
	// ScriptFailed reports the error of a command that a script has called, or one nested in its reply. A script's
	// own error reply is left to the session.
	ScriptFailed(code string)
}

func (h *host) from(tx *store.Tx, args []string) resp.Reply {
	if origin, ok := strings.CutPrefix(args[1], logcmd.RelayPrefix); ok {
		return h.runRelayed(tx, origin, args)
	}
	return h.Table().RunFrom(tx, args)
}

// observes reports whether the Observer is to be told of the script that begins.
func (h *host) observes(tx *store.Tx) bool {
	return h.Observer != nil && commands.SentBy(tx, h.Observer.Origin()) && !commands.Replaying(tx)
}
