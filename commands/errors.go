package commands

import (
	"strings"

	"coordd/commands/errs"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	errFenceToken  = resp.Error("ERR token is not a positive integer or out of range")
	errFenceNested = resp.Error("ERR FENCE calls can not be nested")
)

// errUnknownCommand is the answer to a command that no table has. It shows
// at most 128 bytes of the name and of the arguments, as Redis does.
func errUnknownCommand(args []string) resp.Reply {
	var b strings.Builder
	for _, a := range args[1:] {
		room := errs.Shown - b.Len()
		if room <= 0 {
			break
		}
		b.WriteString("'" + errs.CText(a, room) + "' ")
	}
	return resp.Error(resputil.OneLine("ERR unknown command '" + errs.CText(args[0], errs.Shown) +
		"', with args beginning with: " + b.String()))
}

// errUnknownSubcommand is the answer to a container called with a word it
// does not know; container and sub are as the client wrote them.
func errUnknownSubcommand(container, sub string) resp.Reply {
	return resp.Error(resputil.OneLine("ERR unknown subcommand '" + errs.CText(sub, errs.Shown) +
		"'. Try " + strings.ToUpper(container) + " HELP."))
}

// errNotFenced is the answer to a command that FENCE does not carry out; name is
// the Spec's.
func errNotFenced(name, why string) resp.Reply {
	return resp.Error("ERR '" + name + "' can not be fenced: " + why)
}
