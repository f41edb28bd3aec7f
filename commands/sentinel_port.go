package commands

import (
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/resp"
)

// sentinelCommands are those of a Redis Sentinel, and QUIT.
var sentinelCommands = []string{
	"acl", "auth", "client", "command", "hello", "info", "ping", "psubscribe", "publish", "punsubscribe", "quit",
	"role", "sentinel", "shutdown", "subscribe", "unsubscribe",
}

// InSentinel reports whether a command or subcommand exists on the Sentinel port.
func InSentinel(s *core.Spec) bool {
	container, _, _ := strings.Cut(s.Name, "|")
	return slices.Contains(sentinelCommands, container)
}

// SentinelRefusal returns the error with which the Sentinel port answers a request, or the
// zero Reply if the request takes the usual path.
func (t *Table) SentinelRefusal(args []string) resp.Reply {
	switch s := t.Lookup(args[0]); {
	case s == nil || !InSentinel(s):
		return errUnknownCommand(args)
	case s.Name == "publish":
		return resp.Error("ERR Only HELLO messages are accepted by Sentinel instances.")
	}
	return resp.Reply{}
}
