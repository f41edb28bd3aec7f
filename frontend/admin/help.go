package admin

import (
	"coordd/commands/core"
	"coordd/resp"
)

// help is the HELP of a container, made of the rows of its subcommands.
func (a *admin) help(container string) func(*core.Client, []string) resp.Reply {
	return func(*core.Client, []string) resp.Reply { return a.Table().Help(container) }
}
