package node

import (
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/frontend/observe"
	"coordd/resp"
	"coordd/server/internal/shared"
)

// Reads and writes of a group wait until the node has confirmed its users, and so their client's login.
// This file does the same for the local commands that show data or change the cluster.

// guardMonitor makes MONITOR wait on a node that has just started.
func guardMonitor(groups []core.Group, users *shared.State) []core.Group {
	return guardLocal(groups, func(name string, c *core.Client, args []string) resp.Reply {
		if name != "monitor" || users.HasConfirmedUsers() {
			return resp.Reply{}
		}
		return users.Reauthorize(c, args)
	})
}

// guardClusterChanges makes the commands wait that need a quorum of group 0 anyway. Without one they answer ERR.
func guardClusterChanges(groups []core.Group, users *shared.State) []core.Group {
	return guardLocal(groups, func(name string, c *core.Client, args []string) resp.Reply {
		if !changesCluster(name, args) {
			return resp.Reply{}
		}
		if users.ConfirmRegistry() != nil {
			return resp.Error("ERR this node cannot reach a quorum, so nothing was changed")
		}
		return users.Users.Still(c, args)
	})
}

func changesCluster(name string, args []string) bool {
	switch name {
	case "cluster|forget", "cluster|remove", "cluster|drain", "cluster|undrain":
		return true
	case "cluster|replication-factor":
		return len(args) > 2
	case "cluster|reshard":
		return strings.EqualFold(args[2], "start") || strings.EqualFold(args[2], "cancel")
	}
	return false
}

// guardLocal runs check before each local command in groups. An error becomes the reply.
func guardLocal(groups []core.Group, check func(name string, c *core.Client, args []string) resp.Reply) []core.Group {
	for _, g := range groups {
		for i, spec := range g.Specs {
			if spec.Conn == nil {
				continue
			}
			g.Specs[i].Conn = func(c *core.Client, args []string) resp.Reply {
				if refusal := check(spec.Name, c, args); refusal.IsError() {
					return refusal
				}
				return spec.Conn(c, args)
			}
		}
	}
	return groups
}

// guardedRecorder keeps the slow log of a node that has just started empty. SLOWLOG itself must not wait,
// because exporters send it during an outage.
type guardedRecorder struct {
	*observe.Recorder
	users *shared.State
}

// Slow implements session.Recorder.
func (r guardedRecorder) Slow(c *core.Client, spec *core.Spec, args []string, took time.Duration) {
	if r.users.HasConfirmedUsers() {
		r.Recorder.Slow(c, spec, args, took)
	}
}
