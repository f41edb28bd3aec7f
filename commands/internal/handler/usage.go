package handler

import (
	"cmp"
	"strings"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// WithUsage makes the syntax errors of some commands name their cause and the row's syntax, from feature
// version 6 on. The commands must not run other commands.
func WithUsage(specs []core.Spec, conflicts ...syntax.Conflict) []core.Spec {
	return WithExtendedUsage(specs, nil, conflicts...)
}

// WithExtendedUsage is WithUsage for commands that have gained options. syntaxV6 has their syntax at feature
// version 6, by name.
func WithExtendedUsage(specs []core.Spec, syntaxV6 map[string]string, conflicts ...syntax.Conflict) []core.Spec {
	for i, spec := range specs {
		current := syntax.NewUsage(spec.Name, spec.Syntax, conflicts...)
		atV6 := syntax.NewUsage(spec.Name, cmp.Or(syntaxV6[spec.Name], spec.Syntax), conflicts...)
		specs[i].Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := spec.Data(tx, args)
			isSyntaxError := reply.IsError() && strings.HasPrefix(reply.Str, errs.Syntax.Str)
			switch {
			case !isSyntaxError || tx.FeatureVersion() < store.FeatureV6:
				return reply
			case tx.FeatureVersion() == store.FeatureV6:
				return atV6.SyntaxError(args)
			}
			return current.SyntaxError(args)
		}
	}
	return specs
}
