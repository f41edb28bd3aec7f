package admin

import (
	"coordd/commands/core"
	"coordd/resp"
)

// module are the words about modules, of which there never are any: tools ask
// for the list when they connect.
func (a *admin) module() []core.Spec {
	return []core.Spec{
		{Name: "module", Arity: -2, Since: "4.0.0", Summary: "Lists modules, which coordd does not support."},
		{Name: "module|help", Arity: 2, Flags: always, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: a.help("module")},
		{Name: "module|list", Arity: 2, Flags: core.Admin | core.NoScript | core.NonDeterministicOrder, Since: "4.0.0", Summary: "Returns an empty list of modules.",
			Conn: func(*core.Client, []string) resp.Reply { return resp.Array() }},
	}
}
