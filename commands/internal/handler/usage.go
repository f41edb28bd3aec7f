package handler

import (
	"strings"

	"coordd/commands/internal/core"
	"coordd/commands/internal/errs"
	"coordd/internal/usage"
	"coordd/resp"
	"coordd/store"
)

// WithUsage makes the syntax errors of some commands name their cause and the row's syntax, from feature
// version 6 on. The commands must not run other commands.
func WithUsage(specs []core.Spec, conflicts ...usage.Conflict) []core.Spec {
	for i, spec := range specs {
		command := usage.New(spec.Name, spec.Syntax, conflicts...)
		specs[i].Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := spec.Data(tx, args)
			isSyntaxError := reply.IsError() && strings.HasPrefix(reply.Str, errs.Syntax.Str)
			if isSyntaxError && tx.FeatureVersion() >= store.FeatureV6 {
				return command.SyntaxError(args)
			}
			return reply
		}
	}
	return specs
}
