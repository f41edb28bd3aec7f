package handler

import (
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
	for i, spec := range specs {
		usage := syntax.NewUsage(spec.Name, spec.Syntax, spec.OptionsSince, conflicts...)
		specs[i].Data = func(tx *store.Tx, args []string) resp.Reply {
			reply := spec.Data(tx, args)
			isSyntaxError := reply.IsError() && strings.HasPrefix(reply.Str, errs.Syntax.Str)
			if !isSyntaxError || tx.FeatureVersion() < store.FeatureV6 {
				return reply
			}
			return usage.At(tx.FeatureVersion()).SyntaxError(args)
		}
	}
	return specs
}
