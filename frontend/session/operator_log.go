package session

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// The log has a command's name, its key and what it selects, but no payload.
const (
	shownWords    = 3
	maxShownBytes = 512
)

// logOperatorActions records who has paused, drained, discarded, retried or freed something. It follows an op's reply.
func logOperatorActions(c *connection, o *op) {
	if o.tx == nil {
		if isOperatorAction(c, o.spec) {
			logAction(c, o.db, o.args, o.reply(), o.err)
		}
		return
	}
	for i, q := range o.tx.Queue {
		if !isOperatorAction(c, q.Spec) {
			continue
		}
		if replies := o.reply().Elems; o.err != nil {
			logAction(c, o.db, q.Args, resp.Reply{}, o.err)
		} else if i < len(replies) {
			logAction(c, o.db, q.Args, replies[i], nil)
		}
	}
}

// isOperatorAction needs the connection, since applications free locks and return jobs with the same commands.
func isOperatorAction(c *connection, spec *core.Spec) bool {
	return spec.Is(trait.Operates) || c.state.Name == commands.OperatorClientName && spec.Flags&(core.Write|core.Internal) == core.Write
}

// logAction leaves out a command that has changed nothing.
func logAction(c *connection, db int, args []string, reply resp.Reply, err error) {
	result := reply.Str
	switch {
	case err != nil && c.node.failures().Unknown(err):
		result = "unknown"
	case err != nil, reply.IsError(), reply.Kind == resp.IntKind && reply.Int == 0:
		return
	case reply.Kind == resp.IntKind:
		result = strconv.FormatInt(reply.Int, 10)
	}
	command := strings.Join(args[:min(len(args), shownWords)], " ")
	c.node.Log.Info("operator action", "user", c.state.User, "client", c.client.Addr(), "db", db,
		"command", command[:min(len(command), maxShownBytes)], "result", result)
}
