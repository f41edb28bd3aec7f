package core

import (
	"encoding/binary"
	"slices"
	"strings"

	"coordd/internal/varint"
)

// FromName is the internal command "coordd.from origin command arg...".
const FromName = "coordd.from"

// MayRunScript reports whether a log command is a script or contains one. Inside a
// wrapper, a key or value that is named like a script command also counts.
func MayRunScript(cmd []byte) bool {
	if IsBatch(cmd) {
		var room [8][]byte
		_, cmds, _ := DecodeBatch(room[:0], cmd)
		return slices.ContainsFunc(cmds, commandMayRunScript)
	}
	return commandMayRunScript(cmd)
}

func commandMayRunScript(cmd []byte) bool {
	r := varint.Reader{Rest: cmd}
	r.Uint() // database
	r.Uint() // number of arguments
	for first := true; r.More(); first = false {
		arg := UnsafeString(r.Bytes())
		if isScriptCommand(arg) {
			return true
		}
		if first && !strings.HasPrefix(arg, "coordd.") && !strings.EqualFold(arg, "fence") {
			return false
		}
	}
	return false
}

// ScriptPosition is MayRunScript for a command that is not encoded. It returns where the text,
// digest or function name of the first script is, or 0.
func ScriptPosition(spec *Spec, args []string) int {
	if spec.Flags&Internal == 0 && spec.Name != "fence" {
		args = args[:min(len(args), 2)]
	}
	return slices.IndexFunc(args[:len(args)-1], isScriptCommand) + 1
}

func isScriptCommand(name string) bool {
	if name == "" || name[0]|0x20 != 'e' && name[0]|0x20 != 'f' {
		return false
	}
	for _, script := range [...]string{"evalsha", "eval", "fcall", "evalsha_ro", "eval_ro", "fcall_ro"} {
		if strings.EqualFold(name, script) {
			return true
		}
	}
	return false
}

// WithOrigin wraps an encoded command in FromName.
func WithOrigin(cmd []byte, origin string) []byte {
	r := varint.Reader{Rest: cmd}
	db, count := r.Uint(), r.Uint()
	out := varint.AppendUints(make([]byte, 0, len(cmd)+len(FromName)+len(origin)+binary.MaxVarintLen32), db, count+2)
	return append(varint.AppendBytes(varint.AppendBytes(out, FromName), origin), r.Rest...)
}
