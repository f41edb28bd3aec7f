package handler

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// WithUsage makes the syntax errors of some commands name their cause and the row's syntax, from feature
// version 6 on. The commands must not run other commands.
func WithUsage(specs []core.Spec, conflicts ...syntax.Conflict) []core.Spec {
	for i, spec := range specs {
		usage := syntax.NewUsage(spec.Name, spec.Syntax, spec.OptionsSince, conflicts...)
		explain := func(tx *store.Tx, args []string, reply resp.Reply) resp.Reply {
			if reply.IsError() && strings.HasPrefix(reply.Str, errs.Syntax.Str) && tx.FeatureVersion() >= features.V6 {
				return usage.At(tx.FeatureVersion()).SyntaxError(args)
			}
			return reply
		}
		specs[i].Data = func(tx *store.Tx, args []string) resp.Reply { return explain(tx, args, spec.Data(tx, args)) }
		if spec.NoOp != nil {
			specs[i].NoOp = func(tx *store.Tx, args []string) (resp.Reply, bool) {
				reply, ok := spec.NoOp(tx, args)
				return explain(tx, args, reply), ok
			}
		}
	}
	return specs
}
