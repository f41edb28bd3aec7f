package core

import (
	"encoding/binary"
	"slices"
	"strings"

	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/internal/varint"
)

// MayRunScript reports whether a log command is a script or contains one. Inside a
// wrapper, a key or value that is named like a script command also counts.
func MayRunScript(args []string) bool {
	if strings.HasPrefix(args[0], "coordd.") || len(args[0]) == len("fence") && strings.EqualFold(args[0], "fence") {
		return slices.ContainsFunc(args, IsScriptCommand)
	}
	return IsScriptCommand(args[0])
}

// ScriptPosition returns where the text, digest or function name of the first script is, or 0. It
// errs like MayRunScript.
func ScriptPosition(spec *Spec, args []string) int {
	if spec.Flags&Internal == 0 && spec.Name != "fence" {
		if len(args) > 1 && spec.Is(trait.Script) {
			return 1
		}
		return 0
	}
	return slices.IndexFunc(args[:len(args)-1], IsScriptCommand) + 1
}

// IsScriptCommand reports whether a name is that of EVAL, EVALSHA or FCALL, or of their read-only forms.
func IsScriptCommand(name string) bool {
	if name == "" || name[0]|0x20 != 'e' && name[0]|0x20 != 'f' {
		return false
	}
	for _, script := range [...]string{"evalsha", "eval", "fcall", "evalsha_ro", "eval_ro", "fcall_ro"} {
		if len(name) == len(script) && strings.EqualFold(name, script) {
			return true
		}
	}
	return false
}

// WithOrigin wraps an encoded command in logcmd.From.
func WithOrigin(cmd []byte, origin string) []byte {
	r := varint.Reader{Rest: cmd}
	db, count := r.Uint(), r.Uint()
	out := varint.AppendUints(make([]byte, 0, len(cmd)+len(logcmd.From)+len(origin)+binary.MaxVarintLen32), db, count+2)
	return append(varint.AppendBytes(varint.AppendBytes(out, logcmd.From), origin), r.Rest...)
}
