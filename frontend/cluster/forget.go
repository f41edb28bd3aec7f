package cluster

import (
	"errors"
	"strings"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
)

// RefusedError is returned by Config.Forget for a removal that was refused and changed nothing.
type RefusedError struct{ Reason string }

// Error implements error.
func (e RefusedError) Error() string { return e.Reason }

// forget removes a node for good. As in Redis 7.2, to forget a node once more
// is no error, so tools may send the word to every node in turn.
func (c *cluster) forget(_ *core.Client, args []string) resp.Reply {
	id := strings.Clone(args[2])
	if id == c.Topology(false).Self {
		return errForgetSelf
	}
	switch err := c.Forget(id); {
	case err == nil:
		return resp.OK
	case errors.Is(err, ErrUnknownNode):
		return errUnknownNode(id)
	case errors.As(err, &RefusedError{}):
		return resp.Error("ERR " + resputil.OneLine(err.Error()))
	default:
		return resp.Error("ERR the node may not have been forgotten, and the command may be repeated: " + resputil.OneLine(err.Error()))
	}
}
