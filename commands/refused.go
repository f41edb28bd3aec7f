package commands

import (
	"cmp"
	"strings"

	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
)

// NotOffered begins the summary of a row that is there only to say why the
// command is not (in packages whose faces must list every word of Redis). The
// compatibility page knows such rows by it.
const NotOffered = "Not offered: "

// Refusal is a command of Redis that coordd does not offer. It has no row in
// a table: COMMAND and routing know nothing of it, and permissions only that rules
// may name it. Whoever sends it is told why, and what to use, in place of "unknown
// command".
type Refusal struct {
	Name    string // lower case; a container stands for all its subcommands
	Why     string
	Instead string // what to do
}

// Refusals are all commands of Redis 7.4 that are refused. NewTable panics at
// one that has a row as well.
var Refusals = []Refusal{
	{"failover", "leaders are elected by Raft", "SENTINEL FAILOVER with the master's name hands the first group to another node"},
	{"latency|graph", "ASCII graphs are not supported", "LATENCY HISTORY"},
	{"migrate", "individual keys cannot be migrated", "DUMP here and RESTORE there"},
	{"module|load", whyModule, useScripts},
	{"module|loadex", whyModule, useScripts},
	{"module|unload", whyModule, useScripts},
	{"psync", whyRaft, howToJoin},
	{"replicaof", whyRaft, howToJoin},
	{"restore-asking", "slots move without ASK redirects", "RESTORE"},
	{"script|debug", "scripts run inside the Raft log, which cannot pause for a debugger", "redis.log writes to the log of the node"},
	{"slaveof", whyRaft, howToJoin},
}

const (
	whyRaft    = "coordd replicates through Raft"
	howToJoin  = "add a node with coordd serve --join"
	whyModule  = "no foreign code is loaded into the server"
	useScripts = "FUNCTION LOAD brings new commands"
)

// Error is what a client is told.
func (r Refusal) Error() resp.Reply {
	return resp.Error("ERR " + strings.ToUpper(strings.Replace(r.Name, "|", " ", 1)) + " is not offered: " + r.Reason())
}

// Reason is why, and what to use.
func (r Refusal) Reason() string { return r.Why + "; " + r.Instead }

// refusal is what Refusals say of a name in any case of letters, if anything.
func (t *Table) refusal(name string, version int) (reply resp.Reply, ok bool) {
	var folded [maxName]byte
	if len(name) > len(folded) {
		return resp.Reply{}, false
	}
	r, ok := t.refused[string(handler.AppendLower(folded[:0], name))]
	if !ok && version < features.V2 {
		r, ok = refusedOnlyInV1[string(folded[:len(name)])]
	}
	if !ok {
		return resp.Reply{}, false
	}
	if version < features.V2 {
		r.Why = cmp.Or(refusalsV1[r.Name], r.Why)
	}
	return r.Error(), true
}

// unknown is the answer to a command without a row: that it is refused, and
// why, or that nobody knows it.
func (t *Table) unknown(args []string, version int) resp.Reply {
	if reply, ok := t.refusal(args[0], version); ok && strings.IndexByte(args[0], '|') < 0 {
		return reply
	}
	return errUnknownCommand(args)
}

// unknownSub is the same for a container's subcommand.
func (t *Table) unknownSub(container, sub string, version int) resp.Reply {
	if reply, ok := t.refusal(container+"|"+sub, version); ok {
		return reply
	}
	return errUnknownSubcommand(container, sub)
}
