package commands

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/commands/trait"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The internal command "coordd.as user rules origin client command arg..." runs a
// command for a restricted user, so that a script's calls are authorized by the
// rules in force when it was sent. origin and client say where denials are logged.
// AsViewName is the read-only form.
const (
	AsName     = logcmd.As
	AsViewName = logcmd.AsView
)

// AsHead is the number of arguments before the inner command.
const AsHead = 5

// RunsProgram reports whether a command runs a script, whose calls need
// authorization.
func (t *Table) RunsProgram(spec *core.Spec, args []string) bool {
	if spec.Is(trait.Fence) {
		spec, _ = t.Resolve(args[fencedAt:])
	}
	return spec != nil && spec.Is(trait.Script)
}

// Caller is the user that a script runs as (store.Tx.Caller).
type Caller interface {
	core.Judge
	// Refused records that a call of the script was denied.
	Refused(tx *store.Tx, why core.Denial)
}

// RunAs runs a command in the name of a caller.
func (t *Table) RunAs(tx *store.Tx, caller Caller, args []string) resp.Reply {
	tx.CalledBy(caller)
	defer tx.CalledBy(nil)
	return t.Run(tx, args)
}

// SortPatterns returns the BY and GET patterns through which SORT or SORT_RO, also
// inside FENCE, reads undeclared keys. It returns nil for other commands.
func SortPatterns(spec *core.Spec, args []string) (patterns []string) {
	if inner := Fenced(spec, args); len(inner) > 0 {
		args = inner
	}
	if !handler.IsKeyword(args[0], "SORT") && !handler.IsKeyword(args[0], "SORT_RO") {
		return nil
	}
	for i := 2; i < len(args); i++ {
		switch {
		case handler.IsKeyword(args[i], "LIMIT"):
			i += 2
		case handler.IsKeyword(args[i], "STORE"):
			i++
		case handler.IsKeyword(args[i], "BY"), handler.IsKeyword(args[i], "GET"):
			i++
			if i < len(args) && strings.Contains(args[i], "*") {
				patterns = append(patterns, args[i])
			}
		}
	}
	return patterns
}
