package lease

import (
	"strings"

	"coordd/internal/features"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// noLease is the code of the errors for a lease that does not exist.
const noLease = "NOLEASE"

var (
	errID       = resp.Error(noLease + " invalid lease ID: use the number that LEASE GRANT returned")
	errTTL      = resp.Error("ERR the TTL of a lease must be a positive number of milliseconds, at most 100 years")
	errName     = resp.Error("ERR the NAME of a lease is limited to 256 bytes")
	errCursor   = resp.Error("ERR invalid cursor")
	errCount    = resp.Error("ERR COUNT must be a positive integer")
	errNotOwner = resp.Error("NOPERM the lease belongs to another user")
	errNoTicket = resp.Error("ERR LEASE DO needs a PICK that issues tickets: use LEAST or BOUND")
)

func errNoLease(id string) resp.Reply {
	return resp.Error(noLease + " lease " + id + " has ended or never existed")
}

func isNoLease(reply resp.Reply) bool {
	return reply.IsError() && strings.HasPrefix(reply.Str, noLease)
}

var (
	grantUsage = syntax.NewUsage("lease|grant", "ttl-ms [NAME text]", nil)
	listUsage  = syntax.NewUsage("lease|list", "cursor [COUNT count]", nil)
)

// errSyntax is the reply to invalid options of a subcommand.
func errSyntax(tx *store.Tx, command *syntax.Usage, args []string) resp.Reply {
	command = command.At(tx.FeatureVersion())
	if tx.FeatureVersion() < features.V6 {
		return resp.Error("ERR syntax error: use LEASE " + strings.ToUpper(args[1]) + " " + command.Syntax)
	}
	return command.SyntaxError(args)
}

func errNotAttachable(command string) resp.Reply {
	return resp.Error("ERR LEASE DO cannot run '" + command + "': use SET, SADD, ZADD, HSET, LOCK, RESERVE or PICK")
}
