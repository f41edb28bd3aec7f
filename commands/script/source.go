package script

import (
	"strings"

	"coordd/resp"
	"coordd/store"
)

// NoWrites reports whether the target of a command has the no-writes flag. command is
// "eval", "evalsha" or "fcall", and target is its first argument.
func NoWrites(tx *store.Tx, command, target string) bool {
	switch command {
	case "fcall":
		f, ok := functionOf(tx.On(store.System), target)
		return ok && f.flags.noWrites
	case "evalsha":
		target, _ = Source(tx, target, false)
	}
	f, _, _ := parseShebang(target)
	return f.noWrites
}

// Source returns the source of a stored script by its digest or, if function is set, that
// of the library that defines a function.
func Source(tx *store.Tx, name string, function bool) (source string, ok bool) {
	system := tx.On(store.System)
	if !function {
		return known(system, strings.ToLower(name))
	}
	f, ok := functionOf(system, name)
	if !ok {
		return "", false
	}
	return field(system, functionsKey, f.library)
}

func scriptKnown(tx *store.Tx, args []string) resp.Reply {
	if _, ok := Source(tx, args[1], false); ok {
		return resp.Int(1)
	}
	return resp.Int(0)
}

func scriptSource(tx *store.Tx, args []string) resp.Reply {
	if source, ok := known(tx.On(store.System), strings.ToLower(args[1])); ok {
		return resp.Bulk(source)
	}
	return resp.Null
}
