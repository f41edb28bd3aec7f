package commands

import (
	"coordd/commands/core"
	"coordd/resp"
)

// ClusterDisabled is the error of a standalone Redis for the commands of Redis Cluster.
const ClusterDisabled = "ERR This instance has cluster support disabled"

// ToolClientName is the connection name with which coordd's subcommands can list the nodes
// on a port that otherwise answers as a standalone Redis.
const ToolClientName = "coordd-tool"

// UnlessStandalone returns a handler that answers ClusterDisabled to the clients for which
// standalone is true, and calls handler for the others.
func UnlessStandalone(standalone func(*core.Client) bool, handler func(*core.Client, []string) resp.Reply) func(*core.Client, []string) resp.Reply {
	return func(c *core.Client, args []string) resp.Reply {
		if standalone(c) {
			return resp.Error(ClusterDisabled)
		}
		return handler(c, args)
	}
}

// ImportClientName is the connection name of coordd import. Such a connection's FUNCTION
// and keyspace-wide commands cover all groups, even on a cluster port.
const ImportClientName = "coordd-import"

// OperatorClientName is the connection name of coordd queue, pool and locks. A node logs the writes of
// such a connection with their user.
const OperatorClientName = "coordd-operator"
